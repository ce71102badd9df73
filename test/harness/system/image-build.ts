/**
 * Builds a Dockerfile without a container engine. The host's root file system serves as the base image, and
 * each stage runs its instructions in an overlay on top of it.
 */
import { copyFileSync, mkdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import process from 'node:process';
import { parseInstructions } from '../../../tools/release/image/dockerfile.ts';
import { run } from '../run.ts';

const BUILD_TIMEOUT_MS = 600_000;

export interface Image {
  /** Upper directory of the overlay, which holds everything that the stage wrote. */
  readonly upper: string;
  readonly user: string;
  readonly directory: string;
  readonly variables: readonly string[];
  readonly entrypoint: readonly string[];
}

interface Stage extends Image {
  readonly name: string;
}

function shellQuote(text: string): string {
  return `'${text.replaceAll("'", `'\\''`)}'`;
}

/** Returns a shell preamble that mounts the image and defines `inside COMMAND` to run a command in it. */
function mountScript({ upper, directory, variables, user }: Image): string {
  const merged = `${upper}.root`;
  const settings = variables.map(shellQuote).join(' ');
  return `
set -eu
# The new mount namespace inherits other tests' fault-injection mounts. Unmount them so as not to pin them.
findmnt -rno TARGET | grep /odradek-faults- | while read -r each; do umount -l "$each"; done
mkdir -p ${merged} ${upper}.work
mount -t overlay overlay -o lowerdir=/,upperdir=${upper},workdir=${upper}.work ${merged}
for each in proc dev; do mount --rbind /$each ${merged}/$each; done
cd ${merged}
inside() { exec chroot --userspec=${user} . env ${settings} sh -c 'cd "$0" && exec "$@"' ${shellQuote(directory)} "$@"; }
`;
}

async function runInNamespace(script: string): Promise<void> {
  await run('unshare', ['--mount', 'bash', '-c', script], { timeoutMs: BUILD_TIMEOUT_MS });
}

function copyCommand(operands: string, stages: readonly Stage[], context: string, stage: Stage): string {
  const words = operands.split(' ');
  const from = words[0]?.startsWith('--from=') ? words.shift()?.slice('--from='.length) : undefined;
  const source = from === undefined ? context : stages.find(({ name }) => name === from)?.upper;
  if (source === undefined) throw new Error(`unknown stage ${from}`);
  const target = join('.', words.pop()?.replace(/^\.$/, stage.directory) ?? '');
  return `mkdir -p ${dirname(target)}; cp -r ${words.map((word) => `${source}/${word}`).join(' ')} .${join('/', target)}`;
}

/**
 * Executes the Dockerfile and returns its final stage.
 * @param context the directory that `COPY` reads from.
 * @throws Error if an instruction is unsupported or fails.
 */
export async function buildImage(dockerfile: string, context: string, workDirectory: string): Promise<Image> {
  const stages: Stage[] = [];
  let stage: Stage | undefined;
  for (const { keyword, operands } of parseInstructions(readFileSync(dockerfile, 'utf8'))) {
    if (keyword === 'FROM') {
      stage = newStage(join(workDirectory, `stage-${stages.length}`), operands);
      // A whiteout hides the host's npm cache: other tests write to it, and a lower layer must not change.
      mkdirSync(join(stage.upper, 'root'), { mode: 0o700 });
      await run('mknod', [join(stage.upper, 'root/.npm'), 'c', '0', '0'], { timeoutMs: BUILD_TIMEOUT_MS });
      await runInNamespace(
        `${mountScript(stage)} id -u node >/dev/null 2>&1 || chroot . useradd --create-home node`,
      );
      stages.push(stage);
      continue;
    }
    if (stage === undefined) throw new Error(`${keyword} appears before FROM`);
    if (keyword === 'RUN')
      await runInNamespace(`${mountScript(stage)} inside bash -c ${shellQuote(operands)}`);
    else if (keyword === 'COPY')
      await runInNamespace(mountScript(stage) + copyCommand(operands, stages, context, stage));
    else stage = applyInstruction(stage, keyword, operands);
    if (keyword === 'WORKDIR')
      await runInNamespace(`${mountScript({ ...stage, directory: '/' })} mkdir -p .${operands}`);
    stages[stages.length - 1] = stage;
  }
  if (stage === undefined) throw new Error('the Dockerfile has no FROM instruction');
  return stage;
}

/** Creates a stage that consists of the host system and the running Node binary. */
function newStage(upper: string, operands: string): Stage {
  const node = join(upper, 'usr/local/bin/node');
  mkdirSync(dirname(node), { recursive: true });
  copyFileSync(process.execPath, node);
  const certificates = process.env['NODE_EXTRA_CA_CERTS'];
  return {
    name: /\bAS (\S+)/i.exec(operands)?.[1] ?? '',
    upper,
    user: 'root',
    directory: '/',
    variables: certificates === undefined ? [] : [`NODE_EXTRA_CA_CERTS=${certificates}`],
    entrypoint: [],
  };
}

function applyInstruction(stage: Stage, keyword: string, operands: string): Stage {
  switch (keyword) {
    case 'USER':
      return { ...stage, user: operands };
    case 'WORKDIR':
      return { ...stage, directory: operands };
    case 'ENV':
      return { ...stage, variables: [...stage.variables, operands] };
    case 'ENTRYPOINT':
      return { ...stage, entrypoint: JSON.parse(operands) as string[] };
    case 'EXPOSE':
    case 'VOLUME':
    case 'HEALTHCHECK':
      return stage;
    default:
      throw new Error(`unsupported instruction ${keyword}`);
  }
}

/** Returns a command that executes the image's entry point without forking, so that signals reach it. */
export function containerCommand(image: Image, args: readonly string[], variables: readonly string[]) {
  const entry = [...image.entrypoint, ...args].map(shellQuote).join(' ');
  const script = `${mountScript({ ...image, variables: [...image.variables, ...variables] })} inside ${entry}`;
  return { command: 'unshare', args: ['--mount', 'bash', '-c', script] };
}
