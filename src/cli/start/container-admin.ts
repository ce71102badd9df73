/** Connects the admin server to the image's health check, deploy/image/scripts/healthcheck. */
import { formatAddress, isWildcard } from '../../config/endpoints.ts';
import type { BrokerConfig } from '../../config/broker-config.ts';
import { IMAGE_ORIGIN, isImage } from '../../config/sources/container/image.ts';
import type { HttpListener, HttpServer } from '../../io/http.ts';
import { lineSink } from '../../io/process/output.ts';
import { processId } from '../../io/process/process.ts';
import { providerSources } from '../../io/process/provider-sources.ts';
import { writeUserFile } from '../../io/process/user-files.ts';

const RUNTIME_DIRECTORY = '/run/odradek';

/** Fails the health check until the admin server listens, even if the container outlives a failed startup. */
export function markContainerStarting(): void {
  if (hasRuntimeDirectory()) writeAddressFile('');
}

/**
 * Returns a server that records its address for the health check. If the image's default port is in use, as
 * with several nodes on the host's network, it binds a free one. Outside the image, returns `http`.
 */
export function containerAdminServer(http: HttpServer, config: BrokerConfig): HttpServer {
  if (!hasRuntimeDirectory()) return http;
  const isDefaultPort = config.explicitSettings.some(
    ({ name, origin }) => name === 'odradek.admin.port' && origin === IMAGE_ORIGIN,
  );
  const listen: HttpServer['listen'] = (options, done) =>
    http.listen(options, (error, listener) => {
      if (listener !== null) recordAddress(listener);
      else if (isDefaultPort && options.port !== 0) return listen({ ...options, port: 0 }, done);
      return done(error, listener);
    });
  return { listen };
}

function hasRuntimeDirectory(): boolean {
  const { environment, isWritable } = providerSources();
  return isImage(environment) && isWritable(RUNTIME_DIRECTORY);
}

function recordAddress({ host, port }: HttpListener): void {
  writeAddressFile(formatAddress({ host: isWildcard(host) ? '127.0.0.1' : host, port }));
}

/** The file is named by PID, so that a second node started with `docker exec` does not replace it. */
function writeAddressFile(address: string): void {
  try {
    writeUserFile(`${RUNTIME_DIRECTORY}/${processId()}`, address, 0o644);
  } catch (error) {
    // A full root file system must not prevent startup.
    lineSink('stderr')(`odradek: the container's health check will fail: ${(error as Error).message}`);
  }
}
