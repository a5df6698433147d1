export interface Options {
  /** The path of a seed file, from the folder of the configuration file. */
  seed?: string;
}

/** Returns a configuration that gives each worker of Jest a cluster, and resets it before each test. */
export function withQuorate<Config extends object>(
  config: Config | Promise<Config> | (() => Config | Promise<Config>),
  options?: Options,
): () => Promise<Config>;
