import "vitest";

declare module "vitest" {
  interface ProvidedContext {
    quoratePool: number;
  }
}
