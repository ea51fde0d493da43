/** Asks before "Start over" deletes the cluster. */
import type { ReactElement } from 'react';
import { Button, Dialog, Heading, Modal } from 'react-aria-components';

interface StartOverDialogProps {
  readonly isOpen: boolean;
  readonly close: () => void;
  readonly startOver: () => Promise<void>;
}

export function StartOverDialog({ isOpen, close, startOver }: StartOverDialogProps): ReactElement {
  const confirm = (): void => {
    close();
    void startOver();
  };
  return (
    <Modal className="modal" isDismissable isOpen={isOpen} onOpenChange={close}>
      <Dialog className="dialog" role="alertdialog">
        <Heading slot="title">Delete this cluster?</Heading>
        <p>Starting over deletes its log and its state in all your tabs. Other devices then need a new link.</p>
        <div className="button-row">
          <Button className="primary" autoFocus onPress={close}>
            Keep it
          </Button>
          <Button onPress={confirm}>Delete and start over</Button>
        </div>
      </Dialog>
    </Modal>
  );
}
