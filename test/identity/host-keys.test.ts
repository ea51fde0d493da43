/** Generating host keys in browsers where key generation can fail. */
import { expect, test, vi } from 'vitest';
import { makeIdentity } from '../../src/identity/host-keys.ts';

test('key generation retries a transient failure, and rejects with NOT_SUPPORTED if it keeps failing', async () => {
  const generate = vi.spyOn(crypto.subtle, 'generateKey');
  const failure = new DOMException('', 'OperationError');
  generate.mockRejectedValueOnce(failure);
  expect((await makeIdentity()).keys.privateKey.type).toBe('private');
  generate.mockRejectedValue(failure);
  await expect(makeIdentity()).rejects.toMatchObject({ code: 'NOT_SUPPORTED', cause: failure });
  generate.mockRestore();
});
