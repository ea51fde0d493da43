/**
 * Opens a trace from a file, or from one for each process: of a failed browser test, of `npm run simulate -- --trace`,
 * of a class, or of another Raft.
 */
import { type ReactElement, type RefObject, useCallback, useEffect } from 'react';
import { Button } from 'react-aria-components';
import { CopyLink } from './copy-link.tsx';
import { openFirst } from './opening.ts';
import type { Player } from './player.ts';
import { linkTo } from './trace-link.ts';
import { useFrame } from './use-frame.ts';

/** Opens what is chosen, and what is dropped anywhere on the page. */
export function TraceFile({
  player,
  onProblem,
  input,
}: {
  readonly player: Player;
  /** To be clicked for a choice of files. */
  readonly input: RefObject<HTMLInputElement | null>;
  readonly onProblem: (problem: string | null) => void;
}): ReactElement {
  const open = useCallback(
    (files: readonly File[]): void => {
      if (files.length === 0) return;
      onProblem(null);
      // What the page begins with would take the place of the trace.
      openFirst(player)
        .then(async () => {
          await player.watchFiles(files);
          player.play();
        })
        .catch((error: unknown) => {
          onProblem(error instanceof Error ? error.message : String(error));
        });
    },
    [player, onProblem],
  );
  useEffect(() => {
    const drop = (event: DragEvent): void => {
      if (event.dataTransfer?.types.includes('Files') !== true) return;
      event.preventDefault();
      if (event.type === 'drop') open([...event.dataTransfer.files]);
    };
    addEventListener('dragover', drop);
    addEventListener('drop', drop);
    return () => {
      removeEventListener('dragover', drop);
      removeEventListener('drop', drop);
    };
  }, [open]);
  return (
    <input
      ref={input}
      type="file"
      hidden
      multiple
      accept=".jsonl,.ndjson,.json,.log,.txt,text/plain"
      onChange={({ target }) => {
        open([...(target.files ?? [])]);
        // The same file can be chosen again.
        target.value = '';
      }}
    />
  );
}

/** The first rule that was broken in the trace and the way to that moment, or that none was. */
export function BrokenRule({ player }: { readonly player: Player }): ReactElement | null {
  const broken = useFrame(player, (frame) => frame.broken);
  const recording = useFrame(player, () => player.recording);
  // They come before all other records.
  const remarks = recording.records
    .slice(0, mostRemarks)
    .flatMap((record) => (record.name === 'Note' && record.isRemark === true ? [record.text] : []))
    .join(' ');
  if (broken === null) {
    return remarks === '' ? null : (
      <p role="status" className="violation remark">
        {remarks}
      </p>
    );
  }
  const { message, rule, at } = broken;
  return (
    <div role="alert" className="violation">
      <strong>Violation at {(at / 1000).toFixed(1)} s:</strong> {message}. The paper says: <q>{rule}</q>. {remarks}{' '}
      <Button
        onPress={() => {
          player.pause();
          player.seek(at);
        }}
      >
        Jump to the violation
      </Button>{' '}
      <CopyLink key={`${at} ${message}`} label="Copy a link to submit" address={() => linkTo(recording, at)} />
    </div>
  );
}

const mostRemarks = 4;
