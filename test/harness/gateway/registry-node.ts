import { httpRegistryTransport } from '../../../src/gateway/http-registry-transport.ts';
import { RegistryClient } from '../../../src/schema/registry-client.ts';
import { SchemaSerde } from '../../../src/schema/serde.ts';
import { launch, loggedEvent, type Scope } from '../console/console-cluster.ts';
import { temporaryDirectory } from '../temporary.ts';

/** Runs `odradek start --schema-registry` until the scope ends. The serde uses that registry over HTTP. */
export async function startRegistryNode(scope: Scope): Promise<{ url: string; serde: SchemaSerde }> {
  const directory = temporaryDirectory('registry');
  const registry = ['--schema-registry', '--schema-registry-port', '0'];
  const node = launch(scope, ['start', '--port', '0', '--data-dir', directory.path, ...registry]);
  scope.after(directory.remove);
  const url = (await loggedEvent(node, 'gateway.ready'))['schemaRegistry'] ?? '';
  return { url, serde: new SchemaSerde(new RegistryClient(httpRegistryTransport({ url }))) };
}
