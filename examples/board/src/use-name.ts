/** The user's name, which all of this browser's tabs and boards share. */
import { useEffect, useState } from 'react';

function storedName(): string {
  try {
    return JSON.parse(localStorage.getItem('name') ?? '""');
  } catch {
    return '';
  }
}

export function useName() {
  const [name, setName] = useState(storedName);

  useEffect(() => {
    const onStorage = ({ key }: StorageEvent) => key === 'name' && setName(storedName());
    addEventListener('storage', onStorage);
    return () => removeEventListener('storage', onStorage);
  }, []);

  function rename(next: string) {
    setName(next);
    try {
      localStorage.setItem('name', JSON.stringify(next));
    } catch (error) {
      console.warn('the name will not survive a reload', error);
    }
  }

  return [name, rename] as const;
}
