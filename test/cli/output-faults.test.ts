// Runs every command with its output going to a slow pipe, a closed pipe and /dev/full.
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { suite, type TestContext, test } from 'node:test';
import type { Command } from 'commander';
import { COMMANDS } from '../../src/cli/commands.ts';
import { ODRADEK_PROGRAM } from '../harness/brokers/odradek-broker.ts';
import { ROOT_DIRECTORY } from '../harness/environment.ts';
import { IS_FULL } from '../harness/rounds.ts';
import { run } from '../harness/run.ts';
import { freePort, temporaryDirectory } from '../harness/temporary.ts';
import { prepareGatewayBroker } from '../released/gateway-broker.ts';

/** Each prints to stdout and succeeds, unless it starts with `-` (prints nothing) or `!` (fails). */
const LINES = `--help
  start --check
  random-uuid
  fixture <<<'{"id":1,"method":"close"}'
  ! remap-producers .
  completion bash
  certificates node
  format -c server.properties -t q1Sh-9_ISia_zwGINzRvyQ --standalone
  profile create p -b 127.0.0.1:1
  profile list
  profile show p
  profile use --none
  profile delete p
  topics create t
  - produce t -f schema.avsc --transactional-id x
  consume t
  replay record t -p 0 -o 0 -y --json
  replay copy t --to t --dry-run
  replay import records.jsonl --to t -y --json
  ! replay dead-letters missing -y
  mirror check
  mirror status --json
  ! mirror create m --source ./missing
  ! mirror alter m --throttle 1MB
  ! mirror pause m
  ! mirror resume m
  ! mirror verify m
  ! mirror promote m -y
  ! mirror failover m -y
  ! mirror delete m -y
  top --json
  topics list
  topics describe t --json
  topics offsets t
  topics alter t -p 2
  topics elect-leaders --all --json
  topics reassign --status --json
  groups reset-offsets g -t t --to-earliest --execute
  groups list
  groups describe g
  groups delete-offsets g -t t:0 -y
  groups delete g -y
  transactions list
  transactions describe x
  transactions producers t
  transactions find-hanging --json
  ! transactions abort t:0 0 -y
  schemas register s schema.avsc
  schemas check s schema.avsc
  schemas list
  schemas versions s
  schemas describe s
  schemas get s
  schemas compatibility
  schemas mode
  schemas delete s -y
  configs alter topic t -c retention.ms=-1
  configs describe topic t
  acls add topic t -u a -o read
  acls list
  acls remove topic t -u a -y
  users add a
  users list
  users remove a -y
  quotas set user=a producer_byte_rate=1
  quotas list
  quotas remove user=a
  policies set p topics=t
  policies list
  policies check
  policies delete p
  log-dirs
  cluster
  cluster health
  cluster upgrade group.version=0 --downgrade --dry-run --json
  cluster balancer
  cluster maintenance status
  ! cluster maintenance enter 2
  ! cluster maintenance leave 2
  cluster rebalance --dry-run --json
  ! cluster decommission 1 -y
  ! cluster add-controller 2
  ! cluster remove-controller 2
  ! cluster unregister 2
  ! cluster unregister-controller 1
  topics trim t --all -y
  topics delete t -y`.split(/\n */);
/** These serve until they are signaled, whatever happens to their log. */
const SERVERS = ['start -p 0 -d served --admin-port', 'console -p'];

/** The pipe is already full when the command starts, so that even one line has to wait. */
const slowPipe = (command: string) =>
  `{ head -c 65536 /dev/zero; ${command}; } | { sleep 0.5; tail -c +65537; }`;
const REDIRECTIONS = {
  'a slow pipe': slowPipe,
  'a closed pipe': (command: string) => `exec 3> >(:); wait $!; { ${command}; } >&3`,
  '/dev/full': (command: string) => `{ ${command}; } >/dev/full`,
};

/** Starts a broker and returns a function that runs a shell script with `odradek` on it. */
async function startShell(t: TestContext) {
  const { path, remove } = temporaryDirectory('output');
  t.after(remove);
  const { broker, registryUrl, start } = await prepareGatewayBroker(ROOT_DIRECTORY, path, {
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:ANONYMOUS',
  });
  await start();
  writeFileSync(join(path, 'schema.avsc'), '"string"\n');
  writeFileSync(join(path, 'records.jsonl'), '{"value":"v"}\n');
  writeFileSync(
    join(path, 'server.properties'),
    `process.roles=controller\nnode.id=1\nlisteners=C://127.0.0.1:1\ncontroller.listener.names=C
    controller.quorum.bootstrap.servers=127.0.0.1:1\nlog.dirs=formatted`,
  );
  const env = {
    XDG_CONFIG_HOME: path,
    ODRADEK_BOOTSTRAP_SERVERS: broker.bootstrap,
    ODRADEK_SCHEMA_REGISTRY_URL: registryUrl,
  };
  const prelude = `set -o pipefail; shopt -s expand_aliases; alias odradek='"$0" "$1"'\n`;
  const options = { timeoutMs: 60_000, cwd: path, env, expectCodes: 'any' } as const;
  return {
    path,
    shell: (script: string) =>
      run('bash', ['-c', prelude + script, process.execPath, ODRADEK_PROGRAM], options),
  };
}

function pathsOf(command: Command): string[] {
  const below = command.commands.flatMap(pathsOf);
  return below.length === 0 ? [command.name()] : below.map((path) => `${command.name()} ${path}`);
}

suite('output faults', { concurrency: true, skip: process.platform !== 'linux' }, () => {
  test('every command is covered', async () => {
    const lines = [...LINES, ...SERVERS].map((line) => `${line.replace(/^[-!] /, '')} `);
    const paths = (await Promise.all(COMMANDS.map((command) => command.load()))).flatMap(pathsOf);
    assert.deepEqual(
      paths.filter((path) => !lines.some((line) => line.startsWith(`${path} `))),
      [],
    );
  });

  // The commands take the faults in turn. Starting from each fault covers every pair.
  const faults = Object.entries(REDIRECTIONS);
  for (const [first, [firstName]] of faults.entries())
    test(`every command handles an output fault, starting with ${firstName}`, {
      skip: !IS_FULL,
    }, async (t) => {
      const { shell } = await startShell(t);
      for (const [i, line] of LINES.entries()) {
        const [name, redirect] = faults[(first + i) % faults.length] ?? assert.fail();
        const [, mark, command] = /^(?:([-!]) )?(.*)/.exec(line) ?? [];
        const { code, stdout, stderr } = await shell(
          redirect(`odradek ${command}${mark === '!' ? ' 2>&1' : ''}`),
        );
        const isLost = name === '/dev/full' && mark === undefined;
        assert.equal(code !== 0, mark === '!' || isLost, `${line} to ${name}: ${stderr}`);
        assert.equal(/Cannot write to stdout: ENOSPC/.test(stderr), isLost, `${line} to ${name}: ${stderr}`);
        if (redirect === slowPipe && mark !== '-') assert.match(stdout, /\S\n+$/, line);
      }
      for (const [i, server] of SERVERS.entries()) {
        const [, redirect] = faults.at(first - 1 - i) ?? assert.fail();
        const port = await freePort();
        const listening = `until (: </dev/tcp/127.0.0.1/${port}) 2>/dev/null; do kill -0 $! || exit; sleep 0.1; done`;
        const { code, stderr } = await shell(
          redirect(`odradek ${server} ${port} & ${listening}; kill $!; wait $!`),
        );
        assert.equal(code, 0, `${server}: ${stderr}`);
      }
    });

  test('a group commits only the records that have been written', async (t) => {
    const { path, shell } = await startShell(t);
    const produce = `for p in 0 1 2 3; do seq -f "$p%099.0f" 400 | odradek produce t -p $p; done`;
    assert.equal((await shell(`odradek topics create t -p 4 && ${produce}`)).code, 0);
    const count = (text: string) => new Set(text.match(/^\d{100}$/gm)).size;
    assert.equal(count((await shell(slowPipe('odradek consume t -g slow'))).stdout), 1600);
    assert.equal((await shell('odradek consume t -g slow')).stdout, '');

    assert.equal((await shell(REDIRECTIONS['a closed pipe']('odradek consume t -g g'))).code, 0);
    assert.equal((await shell('odradek consume t -g g >/dev/full')).code, 1);
    // The limit on the file size causes a short write, as a full disk does.
    assert.equal((await shell('ulimit -f 150; odradek consume t -g g >part')).code, 1);
    const rest = (await shell('odradek consume t -g g')).stdout;
    assert.equal(count(`${readFileSync(join(path, 'part'), 'utf8')}\n${rest}`), 1600);
    assert.ok(count(rest) <= 400);
  });
});
