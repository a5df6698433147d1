// Refuses the arguments and options that JavaScript would drop without an error.
import { isAsyncFunction } from "node:util/types";

type MethodName<T> = { [Name in keyof T]: T[Name] extends (...args: never[]) => unknown ? Name : never }[keyof T];

/** The maximum number of arguments for each method. */
export type Limits<T> = Record<MethodName<T>, number>;

/** Refuses the options of other libraries, such as `{ EX: 60 }`. An option that is undefined counts as absent. */
export function checkOptions(options: object, ...names: string[]): void {
  const known = `The options are ${names.join(", ")}.`;
  if (Object.prototype.toString.call(options) !== "[object Object]") {
    throw new TypeError(`Pass the options in a plain object. ${known}`);
  }
  for (const [name, value] of Object.entries(options)) {
    if (value !== undefined && !names.includes(name)) {
      throw new TypeError(`The option ${name} is not supported. ${known}`);
    }
  }
}

export function checkSurplus(name: string, limit: number, args: readonly unknown[]): void {
  if (args.slice(limit).some((argument) => argument !== undefined)) {
    throw new TypeError(`${name} got ${args.length} arguments, but takes at most ${limit}.`);
  }
}

/** Makes each method refuse surplus arguments. `onPromise` gets each promise that a method returns. */
export function limitArguments<T>(prototype: T, limits: Limits<T>, onPromise?: (promise: Promise<unknown>) => void) {
  const methods = prototype as Record<string, (...args: unknown[]) => unknown>;
  for (const [name, limit] of Object.entries<number>(limits)) {
    const method = methods[name]!;
    const limited = function (this: unknown, ...args: unknown[]) {
      try {
        checkSurplus(name, limit, args);
      } catch (error) {
        if (isAsyncFunction(method)) {
          return Promise.reject(error);
        }
        throw error;
      }
      const result = method.apply(this, args);
      if (isAsyncFunction(method)) {
        onPromise?.(result as Promise<unknown>);
      }
      return result;
    };
    Object.defineProperty(methods, name, { value: limited, writable: true, configurable: true });
  }
}
