import { Random } from '../../src/base/random.ts';
import type { Clock } from '../../src/io/clock.ts';
import { nodeSecrets } from '../../src/io/node/node-secrets.ts';
import { ResourceError, type Resources } from '../../src/io/resources.ts';
import type { Secrets } from '../../src/io/secrets.ts';

/** The PBKDF2 block index. SCRAM needs only the first block (RFC 5802, section 2.2). */
const FIRST_BLOCK = Buffer.from([0, 0, 0, 1]);

/** Returns the `Secrets` and `Resources` implementations for one process of a simulated host. */
export function virtualSecurityPorts(
  clock: Clock,
  hostName: string,
): { secrets: Secrets; resources: Resources } {
  // Different hosts and restarts must not generate the same delegation token IDs. Forking the simulation's
  // generator would change all later random choices, so the seed is derived from the host name and start
  // time.
  const hostSeed = Buffer.from(hostName).reduce((hash, byte) => (Math.imul(hash, 31) + byte) | 0, 0);
  return {
    secrets: virtualSecrets(new Random(hostSeed, clock.wallMs())),
    resources: virtualResources(clock),
  };
}

/** A simulated host has no access to an identity provider or the real file system. */
function virtualResources(clock: Clock): Resources {
  const problem = 'URLs are not available in the simulator';
  return {
    read: (_request, done) => clock.defer(() => done(new ResourceError(problem))),
    fileProblem: () => problem,
  };
}

/** Computes real hashes synchronously and draws random bytes from a seeded generator. */
function virtualSecrets(random: Random): Secrets {
  return {
    ...nodeSecrets,
    saltPassword(hash, password, { salt, iterations }, done) {
      const key = Buffer.from(password);
      let block = nodeSecrets.hmac(hash, key, Buffer.concat([salt, FIRST_BLOCK]));
      const salted = Buffer.from(block);
      for (let i = 1; i < iterations; i++) {
        block = nodeSecrets.hmac(hash, key, block);
        for (const [j, byte] of block.entries()) salted[j] = (salted[j] as number) ^ byte;
      }
      done(salted);
    },
    random: (lengthBytes) => random.bytes(lengthBytes),
  };
}
