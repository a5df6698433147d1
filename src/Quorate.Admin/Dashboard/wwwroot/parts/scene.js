// What pages ask of a scene, the state of a cluster as Dashboard.md has it. Whatever is missing there is left out here too.
const inOrder = (one, other) => one.name.localeCompare(other.name, "en", { numeric: true });

export const nodesOf = (scene) => Object.entries(scene.nodes ?? {}).map(([name, node]) => ({ ...node, name })).sort(inOrder);

/** All groups with their replicas: [{ number, keyspace, leader, term, last, replicas: [{ name, up, role, last, behind, ... }] }]. */
export function groupsOf(scene) {
  const nodes = nodesOf(scene);
  const numbers = new Set([...Object.keys(scene.groups ?? {}), ...nodes.flatMap((node) => Object.keys(node.groups ?? {}))]);
  return [...numbers].map((number) => groupOf(scene, number, nodes)).sort((one, other) => one.number - other.number);
}

export function groupOf(scene, number, nodes = nodesOf(scene)) {
  const group = scene.groups?.[number] ?? {};
  const replicas = nodes.filter((node) => node.groups?.[number]).map((node) => ({ ...node.groups[number], name: node.name, up: node.up, since: node.since }));
  // During a cut two may say that they lead; the newer term is right.
  const leading = replicas.filter((replica) => replica.up && replica.role === "leader").sort((one, other) => other.term - one.term);
  const leader = group.leader ?? leading[0]?.name;
  const first = replicas.find((replica) => replica.name === leader);
  for (const replica of replicas) {
    replica.isOld = replica.role === "leader" && replica.name !== leader;
    if (replica !== first && first?.last !== undefined && replica.last !== undefined) replica.behind = Math.max(0, first.last - replica.last);
  }
  const keyspace = group.keyspace ?? `shard ${number}`;
  const part = group.volume ? "volume" : group.writeSites ? "site" : group.slots && "shard";
  const title = part ? `${keyspace} (${part} ${number})` : keyspace;
  const { term, last, commit } = first ?? {};
  return { ...group, number: Number(number), keyspace, title, leader, term, last, commit, replicas };
}

/** Who leads how many: { n1: 2 }. */
export function leadsOf(groups) {
  const leads = {};
  for (const { leader } of groups) if (leader) leads[leader] = (leads[leader] ?? 0) + 1;
  return leads;
}
