/** Lets a phone press the keys of this page: shows the address to open there. */
import { type ReactElement, useEffect, useRef, useState } from 'react';
import { Button, Dialog, Heading, Modal } from 'react-aria-components';
import { iceServers } from '../shared/ice-servers.ts';
import { LinkCode } from '../shared/link-code.tsx';
import { linkForOthers, signalingHere } from '../shared/signaling.ts';

/** @returns the address for the phone */
async function openRemote(press: (key: string) => void): Promise<string> {
  // Most visitors need no group here.
  const [{ createGroup }, { remote }] = await Promise.all([import('flotilla'), import('../remote/machine.ts')]);
  const group = await createGroup({ machine: remote, ...signalingHere(), iceServers, storage: 'memory' });
  let known = group.state.count;
  group.on('state', ({ count, key }) => {
    if (count > known) press(key);
    known = count;
  });
  return linkForOthers(`../remote/${group.invite}`);
}

interface RemoteControlProps {
  readonly press: (key: string) => void;
  readonly isShown: boolean;
  readonly onShow: (isShown: boolean) => void;
}

export function RemoteControl({ press, isShown, onShow }: RemoteControlProps): ReactElement {
  const [address, setAddress] = useState<string | null>(null);
  const [problem, setProblem] = useState('');
  const pressed = useRef(press);
  useEffect(() => {
    pressed.current = press;
  });
  const isOpening = useRef(false);
  useEffect(() => {
    if (!isShown || isOpening.current) return;
    isOpening.current = true;
    openRemote((key) => {
      pressed.current(key);
    }).then(setAddress, (error: unknown) => {
      isOpening.current = false;
      setProblem(error instanceof Error ? error.message : String(error));
    });
  }, [isShown]);
  return (
    <>
      <Modal className="modal" isDismissable isOpen={isShown} onOpenChange={onShow}>
        <Dialog className="dialog invite">
          <Heading slot="title">Control this page from a phone</Heading>
          {address === null ? (
            <p role="status">{problem === '' ? 'One moment…' : problem}</p>
          ) : (
            <>
              <LinkCode address={address} title="Link to the remote control">
                <p>Scan the code with the phone.</p>
              </LinkCode>
              <p>
                <a href={address} target="_blank" rel="noreferrer">
                  Or open it in another tab
                </a>
              </p>
            </>
          )}
          <Button
            className="primary"
            autoFocus
            onPress={() => {
              onShow(false);
            }}
          >
            Close
          </Button>
        </Dialog>
      </Modal>
    </>
  );
}
