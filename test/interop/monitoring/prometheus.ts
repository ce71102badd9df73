import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { ROOT_DIRECTORY } from '../../harness/environment.ts';
import { freePort, temporaryDirectory } from '../../harness/temporary.ts';
import { eventually } from '../../harness/wait.ts';

export const MONITORING_DIRECTORY = join(ROOT_DIRECTORY, 'deploy/monitoring');
export const JOB = 'odradek';
/** The rules run with each of their minutes shortened to this many seconds. */
const SECONDS_PER_MINUTE = 2;

export interface Sample {
  readonly metric: Readonly<Record<string, string>>;
  readonly value: readonly [number, string];
}

/** A Prometheus server on loopback that scrapes every second and evaluates the shipped alert rules. */
export class Prometheus {
  readonly #url: string;

  private constructor(port: number) {
    this.#url = `http://127.0.0.1:${port}`;
  }

  static async start(t: TestContext, targets: readonly string[]): Promise<Prometheus> {
    const { path, remove } = temporaryDirectory('prometheus');
    const rules = readFileSync(join(MONITORING_DIRECTORY, 'alerts.yml'), 'utf8');
    const shortened = rules.replaceAll(/\b(\d+)m\b/g, (_, minutes) => `${minutes * SECONDS_PER_MINUTE}s`);
    writeFileSync(join(path, 'alerts.yml'), shortened);
    const config = {
      global: { scrape_interval: '1s', evaluation_interval: '1s' },
      rule_files: ['alerts.yml'],
      scrape_configs: [{ job_name: JOB, static_configs: [{ targets }] }],
    };
    writeFileSync(join(path, 'prometheus.yml'), JSON.stringify(config));
    const port = await freePort();
    const args = [
      '--config.file=prometheus.yml',
      '--storage.tsdb.path=data',
      `--web.listen-address=127.0.0.1:${port}`,
    ];
    const child = spawn('prometheus', [...args, '--log.level=error'], {
      cwd: path,
      stdio: ['ignore', 'ignore', 'inherit'],
    });
    const exited = once(child, 'exit');
    t.after(async () => {
      child.kill('SIGKILL');
      await exited;
      remove();
    });
    const prometheus = new Prometheus(port);
    await eventually(
      'Prometheus has scraped all targets',
      async () => (await prometheus.query('up == 1')).length === targets.length,
      { timeoutMs: 20_000, intervalMs: 200 },
    );
    return prometheus;
  }

  /** @throws Error if the expression is invalid. */
  async query(query: string): Promise<Sample[]> {
    const response = await fetch(`${this.#url}/api/v1/query`, {
      method: 'POST',
      body: new URLSearchParams({ query }),
    });
    const body = (await response.json()) as { error?: string; data: { result: Sample[] } };
    if (body.error !== undefined) throw new Error(`${query}: ${body.error}`);
    return body.data.result;
  }

  /** Returns the labels of the firing alerts. */
  async firing(): Promise<Sample['metric'][]> {
    return (await this.query('ALERTS{alertstate="firing"}')).map(({ metric }) => metric);
  }
}
