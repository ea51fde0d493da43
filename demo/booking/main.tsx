/** A booking sheet. It shows a seat as yours only after the group has sold it to you. */
import { type DraftText, trackSync } from 'flotilla';
import { usePending, useUsers, usePresence, useGroup, useReplicated } from 'flotilla/react';
import { type MouseEvent, type ReactElement, useState } from 'react';
import { Header } from '../shared/header.tsx';
import { here, type Here, Initial } from '../shared/online-users.tsx';
import { showPage } from '../shared/page.tsx';
import { UsersPanel } from '../shared/users-panel.tsx';
import { ShareLink } from '../shared/share-link.tsx';
import { UntrustedValue } from '../shared/untrusted-value.tsx';
import { isGuest, mayFree, most, type Plan, rowsOf } from './earlier-machines.ts';
import { type Booking, type BookingCommand, type Hall, hall, isSameBooking, sideNames } from './machine.ts';
import { useCurrentRefusals } from './refusals.ts';
import { describe, statusOf, type Step } from './texts.ts';
import './booking.css';

/** A booking made offline expires after an hour, because the user may not want the seat any more. */
const bookingExpiresInMs = 60 * 60 * 1000;

function BookingPage(): ReactElement {
  const group = useGroup<Hall, BookingCommand, null, Here>();
  const { submit } = trackSync(group);
  const state = useReplicated<Hall>();
  const { rows, seatsInRow, sold } = state;
  // An owner's controls show her pending changes, so that her next change builds on them.
  const intended = useReplicated((all: Hall) => all, { optimistic: true });
  const { me, users } = useUsers();
  // A booking has its user's name of that moment, which may have been the random one.
  const nameOf = (guest: Booking): string =>
    users.find((each) => each.id === guest.id && each.name !== '')?.name ?? guest.name;
  const name = usePresence(here, ({ self }) => self?.name ?? '');
  const user = { id: me?.id ?? null, role: me?.role ?? '', name };
  const [step, setStep] = useState<Step | null>(null);
  /** The booking that the user has touched. It is offered for cancellation only while it stands. */
  const [touched, setTouched] = useState<{ readonly seat: string; readonly was: Booking } | null>(null);
  const chosen = touched !== null && isSameBooking(sold[touched.seat], touched.was) ? touched : null;

  const askSeat = (seat: string, was?: Booking): void => {
    // The name of this moment, which the user may just have typed.
    const asker = { seat, name: group.presence.self?.name ?? '' };
    const { proposed } =
      was === undefined
        ? submit({ op: 'book', ...asker }, { expiresInMs: bookingExpiresInMs })
        : submit({ op: 'free', ...asker, was });
    setTouched(null);
    setStep(null);
    proposed?.then(
      () => setStep({ op: was === undefined ? 'book' : 'free', seat }),
      // The sync status lists the refusal.
      () => undefined,
    );
  };
  const isOwner = user.role === 'owner';
  const own = Object.keys(sold)
    .filter((seat) => isGuest(sold[seat], user))
    .toSorted();
  const mayBook = user.role !== 'reader';
  useCurrentRefusals(own);

  return (
    <>
      <Header kind="booking" name={intended.name} mayRename={isOwner}>
        {me !== null && (
          <ShareLink label="On my phone" title="Your seats on your phone" link={() => group.users.linkDevice()}>
            Open this link on your phone to manage the same seats there. Do not share it. It works once and expires in
            ten minutes.
          </ShareLink>
        )}
      </Header>
      <main onClickCapture={ignoreRepeatedClick}>
        <p role="status" className="word">
          {chosen === null ? (
            statusOf(state, { own, step, mayBook })
          ) : (
            <>
              <span>
                Seat {chosen.seat}: <bdi>{own.includes(chosen.seat) ? 'yours' : nameOf(chosen.was)}</bdi>
              </span>
              {mayBook && mayFree(chosen.was, user) && (
                <button onClick={() => askSeat(chosen.seat, chosen.was)}>
                  {own.includes(chosen.seat) ? 'Cancel booking' : 'Release seat'}
                </button>
              )}
            </>
          )}
        </p>
        <Seats
          rows={rowsOf(state)}
          sold={sold}
          own={own}
          nameOf={nameOf}
          press={(seat) => {
            const was = sold[seat];
            if (was === undefined) askSeat(seat);
            else setTouched({ seat, was });
          }}
        />
        <p className="quiet">
          {Object.keys(sold).length} of {rows * seatsInRow} seats are sold.{' '}
          {own.length > 0 && `Yours: ${own.join(', ')}.`}
        </p>
        {isOwner && <Sale hall={intended} ask={submit} />}
      </main>
      <UsersPanel />
    </>
  );
}

/** Makes a double click one action. Its second click would hit whatever the first has put under the pointer. */
function ignoreRepeatedClick(event: MouseEvent): void {
  if (event.detail > 1) event.stopPropagation();
}

interface SeatsProps {
  readonly rows: readonly (readonly string[])[];
  readonly sold: Hall['sold'];
  readonly own: readonly string[];
  readonly nameOf: (guest: Booking) => string;
  readonly press: (seat: string) => void;
}

function Seats({ rows, sold, own, nameOf, press }: SeatsProps): ReactElement {
  const asked = new Set(usePending<BookingCommand>().map(({ command }) => ('seat' in command ? command.seat : '')));
  return (
    <div className="hall">
      <p>Stage</p>
      {rows.map((row) => (
        <div key={row[0]} className="row">
          {row.map((seat) => {
            const booking = sold[seat];
            const guest = booking && nameOf(booking);
            const kind = guest === undefined ? 'free' : own.includes(seat) ? 'own' : 'sold';
            return (
              <button
                key={seat}
                className={`${kind} ${asked.has(seat) ? 'pending' : ''}`}
                aria-label={`Seat ${seat}, ${guest === undefined ? 'free' : `taken by ${guest}`}`}
                disabled={asked.has(seat)}
                onClick={() => press(seat)}
              >
                <UntrustedValue value={guest}>{kind === 'sold' ? <Initial name={guest ?? ''} /> : seat}</UntrustedValue>
              </button>
            );
          })}
        </div>
      ))}
    </div>
  );
}

interface SaleProps {
  readonly hall: Hall;
  readonly ask: (command: BookingCommand) => unknown;
}

const sides: readonly (keyof Plan)[] = ['rows', 'seatsInRow'];

/** What only owners may do. */
function Sale({ hall, ask }: SaleProps): ReactElement {
  return (
    <section className="sale" aria-label="Sale">
      <button onClick={() => ask({ op: 'sale', isOpen: !hall.isOpen })}>
        {hall.isOpen ? 'Close the sale' : 'Open the sale'}
      </button>
      {sides.map((side) => (
        <label key={side}>
          {sideNames[side]}{' '}
          <select
            value={hall[side]}
            onChange={({ target }) => ask({ op: 'resize', side, count: Number(target.value), was: hall[side] })}
          >
            {Array.from({ length: most[side] }, (_, i) => (
              <option key={i}>{i + 1}</option>
            ))}
          </select>
        </label>
      ))}
    </section>
  );
}

/** The name is the only field. */
function saveName({ text, was }: DraftText, saved: Hall): BookingCommand | null {
  const name = text.trim();
  return name === saved.name || name === was ? null : { op: 'name', name, was };
}

showPage('booking', hall, <BookingPage />, { describe, drafts: { command: saveName, value: (_, { name }) => name } });
