/** Defines `kafka-storage` and `kafka-server-start`. */
import { Command } from 'commander';
import { formatCommand } from '../format/command.ts';
import { randomUuidCommand } from '../random-uuid.ts';
import { withOptions } from './tool.ts';

export function storageTool(): Command {
  return new Command().addCommand(formatCommand()).addCommand(randomUuidCommand());
}

export function serverStartTool(): Command {
  return withOptions(new Command(), ['--override <name=value>...'])
    .argument('<server.properties>')
    .action(async (config: string, flags: { readonly override?: readonly string[] }) => {
      await (await import('../start/start.ts')).start({ config, set: flags.override });
    });
}
