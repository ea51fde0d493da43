import Link from 'next/link';
import type { ReactNode } from 'react';
import './style.css';

export const metadata = { title: 'Planning poker', icons: 'data:,' };

export default function Layout({ children }: { children: ReactNode }) {
  return (
    <html lang="en">
      <body>
        <header>
          <Link href="/">♠ Planning poker</Link>
        </header>
        <main>{children}</main>
      </body>
    </html>
  );
}
