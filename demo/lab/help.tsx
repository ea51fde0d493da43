/** The help panel: a legend and the keyboard shortcuts. */
import type { ReactElement } from 'react';
import { Button, Dialog, Heading, Modal } from 'react-aria-components';
import { preCandidateMeaning } from '../view/names.ts';
import { shortcuts } from './shortcuts.ts';

const signs: readonly (readonly [sign: string, meaning: string])[] = [
  ['♥', 'heartbeat: an empty AppendEntries'],
  ['?', 'Pre-Vote request'],
  ['?!', 'RequestVote'],
  ['+1', 'AppendEntries with one entry'],
  ['=', 'empty AppendEntries that checks the log or announces a commit'],
  ['✓', 'vote granted, or entries acknowledged'],
  ['✗', 'vote denied, or entries rejected'],
  ['★', 'TimeoutNow (leadership transfer)'],
  ['▣', 'snapshot chunk'],
];

export function Help({ isOpen, onClose }: { readonly isOpen: boolean; readonly onClose: () => void }): ReactElement {
  return (
    <Modal
      className="modal"
      isOpen={isOpen}
      isDismissable
      onOpenChange={(open) => {
        if (!open) onClose();
      }}
    >
      <Dialog className="dialog">
        <Heading slot="title">How to read this page</Heading>
        <p>
          Each circle is a member. Its number, colour and shape show its term, and the ring around it is its election
          timer. The outline encloses the members that store the newest entry or vote for the same candidate. Click a
          member, message, link or log entry for details.
        </p>
        <p>The leader is gold and wears a crown. {preCandidateMeaning}</p>
        <div className="columns">
          <dl className="keys">
            {signs.map(([sign, meaning]) => (
              <div key={sign}>
                <dt>{sign}</dt>
                <dd>{meaning}</dd>
              </div>
            ))}
          </dl>
          <dl className="keys">
            {shortcuts
              .filter(({ shown }) => shown !== '')
              .map(({ shown, what }) => (
                <div key={shown}>
                  <dt>
                    <kbd>{shown}</kbd>
                  </dt>
                  <dd>{what}</dd>
                </div>
              ))}
          </dl>
        </div>
        <Button className="primary" autoFocus onPress={onClose}>
          Close
        </Button>
      </Dialog>
    </Modal>
  );
}
