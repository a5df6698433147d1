/**
 * Returns what explains a request's duration, from its stages as [name, milliseconds]. That is the name of the stage
 * that took at least half of it, "several" if only their sum did, and otherwise "unknown".
 */
export function causeOf(stages, took) {
  const [name, longest = 0] = stages.toSorted((one, other) => other[1] - one[1])[0] ?? [];
  if (longest > 0 && longest >= took / 2) return name;
  return name && stages.reduce((sum, [, time]) => sum + time, 0) >= took / 2 ? "several" : "unknown";
}
