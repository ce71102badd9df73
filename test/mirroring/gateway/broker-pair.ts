import type { TestContext } from 'node:test';
import { Admin } from '../../../src/client/admin/admin.ts';
import { changeMirror } from '../../../src/client/admin/mirror-admin.ts';
import { Broker, type StartOptions } from '../../../src/index.ts';
import { realPorts } from '../../harness/clients/real-ports.ts';
import { freePort } from '../../harness/temporary.ts';

/** Starts two brokers on real sockets. `createMirror` creates the mirror `prod` between them. */
export async function startPair(t: TestContext, sourceOptions: StartOptions = {}) {
  const adminPort = await freePort();
  const source = await Broker.start(sourceOptions);
  const destination = await Broker.start({ settings: { 'odradek.admin.port': adminPort } });
  const { ports, close } = realPorts();
  const admin = new Admin(ports, { bootstrap: [destination.bootstrapServers] });
  t.after(async () => {
    admin.close();
    await close();
    await destination.close();
    await source.close();
  });
  const settings = { 'bootstrap.servers': source.bootstrapServers, 'sync.interval.ms': '100' };
  const createMirror = (overrides: Record<string, string> = {}) =>
    changeMirror(admin, {
      type: 'create',
      mirror: 'prod',
      sourceClusterId: '',
      settings: { ...settings, ...overrides },
    });
  return { source, destination, admin, adminPort, createMirror };
}
