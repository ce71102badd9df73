/** Reads the image configuration from the Dockerfile, so that both builds of the image share it. */

/** The `config` object of an OCI image, with Docker's health check. Durations are in nanoseconds. */
export interface ImageConfig {
  readonly User: string;
  readonly WorkingDir: string;
  readonly Env: readonly string[];
  readonly Entrypoint: readonly string[];
  readonly ExposedPorts: Readonly<Record<string, object>>;
  readonly Volumes: Readonly<Record<string, object>>;
  readonly Healthcheck: {
    readonly Test: readonly string[];
    readonly Interval: number;
    readonly StartPeriod: number;
  };
}

/** The forms that `imageConfig` understands. Those without a group do not affect the configuration. */
const FORMS = {
  FROM: /./,
  COPY: /./,
  RUN: /./,
  USER: /^(\w+)$/,
  WORKDIR: /^(\/\S*)$/,
  ENV: /^(\w+=[^\s"'$]*)$/,
  ENTRYPOINT: /^(\[.*\])$/,
  EXPOSE: /^(\d+)$/,
  VOLUME: /^(\/\S*)$/,
  HEALTHCHECK: /^--interval=(\d+)s --start-period=(\d+)s CMD (\[.*\])$/,
};

/** Splits a Dockerfile into instructions, dropping comments and joining continuation lines. */
export function parseInstructions(text: string): { readonly keyword: string; readonly operands: string }[] {
  const joined = text.replaceAll(/^#.*\n/gm, '').replaceAll('\\\n', ' ');
  return [...joined.matchAll(/^(\S+) +(.*)$/gm)].map(([, keyword = '', operands = '']) => ({
    keyword,
    operands,
  }));
}

/** @throws Error if the last stage has an instruction that the result would not reflect */
export function imageConfig(dockerfile: string): ImageConfig {
  const all = parseInstructions(dockerfile);
  const stage = all
    .slice(all.findLastIndex(({ keyword }) => keyword === 'FROM'))
    .map(({ keyword, operands }) => {
      const groups = new Map(Object.entries(FORMS)).get(keyword)?.exec(operands)?.slice(1);
      if (groups === undefined) throw new Error(`Unsupported Dockerfile instruction: ${keyword} ${operands}`);
      return { keyword, groups };
    });
  const values = (name: keyof typeof FORMS): string[] =>
    stage.flatMap(({ keyword, groups }) => (keyword === name ? groups : []));
  const [intervalSeconds, startSeconds, check = '[]'] = values('HEALTHCHECK');
  return {
    User: values('USER').at(-1) ?? '',
    WorkingDir: values('WORKDIR').at(-1) ?? '/',
    Env: values('ENV'),
    Entrypoint: JSON.parse(values('ENTRYPOINT').at(-1) ?? '[]') as string[],
    ExposedPorts: Object.fromEntries(values('EXPOSE').map((port) => [`${port}/tcp`, {}])),
    Volumes: Object.fromEntries(values('VOLUME').map((path) => [path, {}])),
    Healthcheck: {
      Test: ['CMD', ...(JSON.parse(check) as string[])],
      Interval: Number(intervalSeconds) * 1e9,
      StartPeriod: Number(startSeconds) * 1e9,
    },
  };
}
