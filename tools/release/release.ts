/** The inputs and outputs of the artifact builders. */

export const ARCHS = ['x64', 'arm64'] as const;
export type Arch = (typeof ARCHS)[number];

/** Third-party software that an artifact contains or installs. */
export interface Component {
  readonly name: string;
  readonly version: string | undefined;
  /** The package URL, which identifies the component in the SBOM. */
  readonly purl: string;
  /** An SPDX expression, if the package declares one. */
  readonly license?: string;
  readonly licenseText: string;
  /** Statically linked libraries that `licenseText` does not cover. */
  readonly linked?: readonly Component[];
}

export interface Artifact {
  /** The file's name in `Release.directory`. */
  readonly file: string;
  readonly components: readonly Component[];
}

/** A file that goes into one or more artifacts. */
export interface Input {
  readonly path: string;
  readonly components: readonly Component[];
}

export interface Executable extends Input {
  /** The license texts that must be distributed with the executable. */
  readonly licensesPath: string;
}

/** Builders run concurrently. Each input is built once, on first use. */
export interface Release {
  readonly version: string;
  readonly archs: readonly Arch[];
  /** Receives the artifacts. */
  readonly directory: string;
  /** Shared by all builders, and deleted afterwards. */
  readonly workDirectory: string;
  /** The timestamp for archive entries, so that they do not depend on when the build ran. */
  readonly date: Date;
  /** For gzip and zip, from 1 to 9. */
  readonly compressionLevel: number;
  executable(arch: Arch): Promise<Executable>;
  nodeBinary(arch: Arch): Promise<Input>;
  npmTarball(): Promise<Input>;
}
