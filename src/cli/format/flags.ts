/** Unparsed options of `odradek format`. */
export interface FormatFlags {
  readonly config?: string;
  readonly clusterId?: string;
  readonly standalone?: boolean;
  readonly initialControllers?: string;
  readonly noInitialControllers?: boolean;
  readonly feature?: readonly string[];
  readonly releaseVersion?: string;
  readonly addScram?: readonly string[];
  readonly ignoreFormatted?: boolean;
  readonly set?: readonly string[];
}
