/** The path of the native binary. */
export const binary: string;

/**
 * Lets the tests of this file share their data: Quorate is reset before the file, but not between its tests. Data from
 * `beforeAll` then stays, and tests may be concurrent. Call it at the top of the file.
 */
export function shareData(): void;
