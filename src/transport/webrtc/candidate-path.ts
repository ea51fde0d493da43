/** Reads the network path of a connection from its statistics, for `group.diagnose()`. */
import type { LinkPath } from '../link.ts';

interface CandidatePair {
  readonly localCandidateId?: string;
  readonly remoteCandidateId?: string;
  readonly currentRoundTripTime?: number;
  readonly nominated?: boolean;
  readonly state?: string;
}

interface Candidate {
  readonly candidateType?: string;
  readonly address?: string;
  readonly ip?: string;
  readonly port?: number;
  readonly protocol?: string;
  readonly relayProtocol?: string;
}

export async function readPath(connection: RTCPeerConnection): Promise<LinkPath> {
  const records = new Map<string, unknown>();
  let pair: CandidatePair | undefined;
  let selected: string | undefined;
  const report = await connection.getStats();
  report.forEach((record: { id: string; type: string; selectedCandidatePairId?: string } & CandidatePair) => {
    records.set(record.id, record);
    if (record.type === 'transport') selected ??= record.selectedCandidatePairId;
    if (record.type === 'candidate-pair' && record.nominated === true && record.state === 'succeeded') pair ??= record;
  });
  const chosen = (selected === undefined ? undefined : (records.get(selected) as CandidatePair | undefined)) ?? pair;
  const seconds = chosen?.currentRoundTripTime;
  return {
    kind: 'webrtc',
    local: describeCandidate(records.get(chosen?.localCandidateId ?? '')),
    remote: describeCandidate(records.get(chosen?.remoteCandidateId ?? '')),
    rttMs: seconds === undefined ? null : seconds * 1000,
  };
}

function describeCandidate(candidate: unknown): string | null {
  if (candidate === undefined) return null;
  const { candidateType = 'unknown', address, ip, port, protocol, relayProtocol } = candidate as Candidate;
  const endpoint = `${address ?? ip ?? 'hidden'}:${port ?? 0}`;
  return [candidateType, endpoint, protocol, relayProtocol && `over ${relayProtocol}`].filter(Boolean).join(' ');
}
