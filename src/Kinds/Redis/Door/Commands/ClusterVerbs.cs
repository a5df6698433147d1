using System.Globalization;
using System.Text;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

/// <summary>CLUSTER, and what cluster clients say: refused at a port that looks like one server.</summary>
internal static class ClusterVerbs
{
    private const int BusDistance = 10_000; // From a node's port to that of Redis' own traffic, of which there is none.

    public static readonly (string Name, DoorVerb Verb)[] All =
    [
        ("asking", In(static (_, _, reply) => Say(reply.Ok))),
        ("cluster|countkeysinslot", In(RunAsync)),
        ("cluster|getkeysinslot", In(RunAsync)),
        ("cluster|info", In(Mapped(Info))),
        ("cluster|keyslot", In(static (_, words, reply) => Say(() => reply.Integer(KeySlot.Of(words[2]))))),
        ("cluster|links", In(static (_, _, reply) => Say(() => reply.Array(0)))),
        ("cluster|myid", In(static (session, _, reply) => Say(() => reply.Bulk(ClusterNode.IdOf(session.Member))))),
        ("cluster|myshardid", In(Mapped(static (map, _, reply) => reply.Bulk((map.Masters.FirstOrDefault(node => node.Id == map.Me) ?? map.Nodes[0]).Id)))),
        ("cluster|nodes", In(Follow(static (map, _, reply) => reply.Verbatim("txt"u8, Encoding.ASCII.GetBytes(string.Concat(map.Nodes.Select(node => Line(map, node) + "\n"))))))),
        ("cluster|replicas", In(Mapped(Replicas))),
        ("cluster|reset", In(ResetAsync)),
        ("cluster|shards", In(Follow(Shards))),
        ("cluster|slaves", In(Mapped(Replicas))),
        ("cluster|slots", In(Follow(Slots))),

        // Good at any port: whoever can do with what this node has need not wait for the others.
        ("readonly", DoorVerbs.Now(static (session, _, reply) =>
        {
            session.ReadsHere = true;
            reply.Ok();
        })),
        ("readwrite", DoorVerbs.Now(static (session, _, reply) =>
        {
            session.ReadsHere = false;
            reply.Ok();
        })),
    ];

    private static ValueTask Say(Action say)
    {
        say();
        return default;
    }

    private static DoorVerb In(DoorVerb verb) => (session, words, reply) =>
    {
        if (session.IsCluster) { return verb(session, words, reply); }
        reply.Error("ERR This instance has cluster support disabled");
        return default;
    };

    // A client that asks for the map is redirected from then on.
    private static DoorVerb Follow(Action<ClusterMap, Arguments, ReplyWriter> answer) => Mapped(answer, follows: true);

    private static DoorVerb Mapped(Action<ClusterMap, Arguments, ReplyWriter> answer, bool follows = false) =>
        async (session, words, reply) =>
        {
            session.Map!.IsFollowed |= follows;
            if (await ClusterMap.ReadCurrentAsync(session).ConfigureAwait(false) is not { Nodes.Length: > 0 } map)
            {
                reply.Error("CLUSTERDOWN The cluster is down");
                return;
            }

            if (follows) { session.Map.NoteFetched(map); }
            answer(map, words, reply);
        };

    // Divides the slots among all members again. No key and no replica moves.
    private static async ValueTask ResetAsync(RedisSession session, Arguments words, ReplyWriter reply)
    {
        SlotMapKeeper map = session.Keyspace.SlotMap;
        if (words.Count > 3 || (words.Count == 3 && !Ascii.EqualsIgnoreCase(words[2], "SOFT"u8)))
        {
            reply.Error("ERR only CLUSTER RESET SOFT is supported; manage the cluster with quorate member");
        }
        else if (!map.IsOn) { reply.Error("ERR CLUSTER RESET is not supported until all members are upgraded"); }
        else if (await map.TryUpdateAsync(divides: true).ConfigureAwait(false)) { reply.Ok(); }
        else { reply.Error("CLUSTERDOWN The cluster is down"); }
    }

    // The machine has the keys.
    private static async ValueTask RunAsync(RedisSession session, Arguments words, ReplyWriter reply)
    {
        await default(PoolThread);
        for (int attempt = 0; ; attempt++)
        {
            if (!session.Keyspace.TryFind(out ShardId shard, out string objection))
            {
                reply.Error(objection);
                return;
            }

            var batch = new CommandBatch();
            Core.Keyspace? sharded = session.Keyspace.Sharded;
            if (sharded is not null)
            {
                bool isSlot = Numbers.TryInteger(words[2], out long slot) && slot is >= 0 and < KeySlot.Count;
                KeyspaceGroup group = sharded.GroupOf(isSlot ? (int)slot : 0);
                shard = group.Shard;
                batch.LastSlot = KeyRouting.LastSlotOf(session.Keyspace, group);
            }

            batch.Add(words);
            var command = new ByteWriter();
            batch.Write(command, database: 0, session.Protocol, isTransaction: false);
            var query = new CommandQuery(session.Keyspace, command.WrittenMemory);
            var answer = await session.Keyspace.ShardClient.QueryAsync(shard, query).ConfigureAwait(false);
            bool isElsewhere = answer.IsDone && (answer.Value.Span[0] & CommandBatch.Part) != 0;
            if (isElsewhere && await session.Keyspace.WaitForSplitAsync(sharded, attempt).ConfigureAwait(false)) { continue; }
            if (isElsewhere) { reply.Error(CommandSlot.Elsewhere); }
            else if (answer.IsDone) { reply.Bytes.Raw(answer.Value.Span[1..]); }
            else { reply.Error("CLUSTERDOWN The cluster is down"); }
            return;
        }
    }

    private static void Info(ClusterMap map, Arguments words, ReplyWriter reply) => reply.Verbatim("txt"u8, Encoding.ASCII.GetBytes(string.Create(
        CultureInfo.InvariantCulture,
        $"cluster_state:ok\r\ncluster_slots_assigned:{KeySlot.Count}\r\ncluster_slots_ok:{KeySlot.Count}\r\ncluster_slots_pfail:0\r\ncluster_slots_fail:0\r\ncluster_known_nodes:{map.Nodes.Length}\r\ncluster_size:{map.Masters.Count()}\r\ncluster_current_epoch:{map.Epoch}\r\ncluster_my_epoch:{map.Epoch}\r\n")));

    private static void Slots(ClusterMap map, Arguments words, ReplyWriter reply)
    {
        ClusterNode[] replicas = [.. map.Replicas];
        reply.Array(map.Ranges.Length);
        foreach ((SlotRange slots, ClusterNode master) in map.Ranges)
        {
            reply.Array(3 + replicas.Length);
            reply.Integer(slots.First);
            reply.Integer(slots.Last);
            foreach (ClusterNode node in replicas.Prepend(master))
            {
                reply.Array(4);
                reply.Bulk(node.Host);
                reply.Integer(node.Port);
                reply.Bulk(node.Id);
                reply.Map(0);
            }
        }
    }

    private static void Shards(ClusterMap map, Arguments words, ReplyWriter reply)
    {
        ClusterNode[] masters = [.. map.Masters];
        reply.Array(masters.Length);
        foreach (ClusterNode master in masters)
        {
            SlotRange[] slots = [.. map.SlotsOf(master)];
            reply.Map(2);
            reply.Bulk("slots"u8);
            reply.Array(2 * slots.Length);
            foreach (SlotRange range in slots)
            {
                reply.Integer(range.First);
                reply.Integer(range.Last);
            }

            ClusterNode[] nodes = [master, .. master == masters[0] ? map.Replicas : []];
            reply.Bulk("nodes"u8);
            reply.Array(nodes.Length);
            foreach (ClusterNode node in nodes) { Describe(map, node, node == master, reply); }
        }
    }

    private static void Describe(ClusterMap map, ClusterNode node, bool isMaster, ReplyWriter reply)
    {
        reply.Map(7);
        reply.Bulk("id"u8);
        reply.Bulk(node.Id);
        reply.Bulk("port"u8);
        reply.Integer(node.Port);
        reply.Bulk("ip"u8);
        reply.Bulk(node.Host);
        reply.Bulk("endpoint"u8);
        reply.Bulk(node.Host);
        reply.Bulk("role"u8);
        reply.Bulk(isMaster ? "master"u8 : "replica"u8);
        reply.Bulk("replication-offset"u8);
        reply.Integer((long)map.Offset);
        reply.Bulk("health"u8);
        reply.Bulk("online"u8);
    }

    private static void Replicas(ClusterMap map, Arguments words, ReplyWriter reply)
    {
        string id = Encoding.Latin1.GetString(words[2]);
        if (map.Nodes.FirstOrDefault(node => node.Id == id) is not { } asked)
        {
            reply.Error($"ERR Unknown node {id}");
            return;
        }

        if (!map.IsMaster(asked))
        {
            reply.Error("ERR The specified node is not a master");
            return;
        }

        ClusterNode[] replicas = [.. asked == map.Nodes[0] ? map.Replicas : []];
        reply.Array(replicas.Length);
        foreach (ClusterNode node in replicas) { reply.Bulk(Line(map, node)); }
    }

    private static string Line(ClusterMap map, ClusterNode node)
    {
        bool isMaster = map.IsMaster(node);
        string flags = (node.Id == map.Me ? "myself," : "") + (isMaster ? "master" : "slave");
        string slots = string.Concat(map.SlotsOf(node).Select(static range => string.Create(CultureInfo.InvariantCulture, $" {range.First}-{range.Last}")));
        return string.Create(
            CultureInfo.InvariantCulture,
            $"{node.Id} {node.Host}:{node.Port}@{node.Port + BusDistance} {flags} {(isMaster ? "-" : map.Nodes[0].Id)} 0 0 {map.Epoch} connected{slots}");
    }
}
