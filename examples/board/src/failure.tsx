/** What stands in for a board that this page cannot show. */
import { explainFailure, showSyncStatus } from 'flotilla';
import { Component, type ReactNode, type Ref } from 'react';
import { syncOptions } from './sync.ts';

export function Message({ show }: { show: Ref<HTMLDivElement> }) {
  return (
    <main className="message">
      <h1>Board</h1>
      <div ref={show} />
    </main>
  );
}

interface BoundaryProps {
  children: ReactNode;
  fallback?: ReactNode;
  /** When this changes, children that have failed are rendered again. */
  resetKey?: unknown;
}

/** Catches the errors of rendering, after which React would leave the page empty, and waits for the next deployment. */
export class ErrorBoundary extends Component<BoundaryProps> {
  override state: { failure?: { error: unknown } } = {};

  static getDerivedStateFromError = (error: unknown) => ({ failure: { error } });

  override componentDidUpdate({ resetKey }: BoundaryProps) {
    if (this.state.failure && resetKey !== this.props.resetKey) this.setState({ failure: undefined });
  }

  show = (element: HTMLDivElement) => showSyncStatus(explainFailure(this.state.failure?.error, syncOptions), element);

  override render() {
    return this.state.failure ? (this.props.fallback ?? <Message show={this.show} />) : this.props.children;
  }
}
