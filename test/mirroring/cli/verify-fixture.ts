import { parseMirrorSettings } from '../../../src/config/mirror/mirror-settings.ts';
import { clusterSide, type ReadableSide } from '../../../src/mirroring/verify/readable-side.ts';
import { verifyMirror } from '../../../src/mirroring/verify/verify-mirror.ts';
import type { VirtualBrokers } from '../../harness/cluster/virtual-brokers.ts';
import type { MirrorFixture } from '../mirror-fixture.ts';

export function sideOf({ clientPorts, clientOptions }: VirtualBrokers): ReadableSide {
  return clusterSide(clientPorts, { ...clientOptions, timeoutMs: 2000 });
}

export async function verify(
  pair: MirrorFixture,
  source = sideOf(pair.source),
  onRead = (): void => undefined,
) {
  const mirror = await pair.describe();
  const { compute } = pair.source.clientPorts;
  const options = { compute, mirror, settings: parseMirrorSettings(mirror.settings), topics: null, onRead };
  return await pair.source.wait(verifyMirror({ ...options, source, destination: sideOf(pair.destination) }));
}
