export interface Options {
  /** The path of a seed file, from the folder of the configuration file. */
  seed?: string;
}

/** Returns a plugin that gives each worker of Vitest a cluster, and resets it before each test. */
export function quorate(options?: Options): { name: string };
