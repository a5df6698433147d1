using System.CommandLine;
using System.Diagnostics;
using System.Globalization;
using Quorate.Cli;
using Quorate.Client.Calls;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Kv;
using Quorate.Members;

namespace Quorate.Keyspaces;

/// <summary><c>quorate shard list|show|move|split</c>.</summary>
internal static class ShardCommand
{
    private static readonly TimeSpan BetweenLooks = TimeSpan.FromMilliseconds(50);

    /// <summary>Creates the verb.</summary>
    public static Command Create() => new Verb(
        "shard", "Show the Raft groups of keyspaces, move a copy of one, and split one of a keyspace that has several.",
        "quorate shard list", "quorate shard show 4", "quorate shard move 4 --from a --to d", "quorate shard split 4")
    {
        List(), Show(), Move(), Split(),
    };

    private static Verb List()
    {
        var (endpoints, timeout, format) = (Common.ClusterEndpoints(), Common.Timeout(), Common.Format());
        var verb = new Verb("list", "Show all shards: whose they are, which slots of keys they have, who leads them.", "quorate shard list", "quorate shard list --format json") { endpoints, timeout, format };
        verb.SetAction(async (parsed, cancellationToken) =>
        {
            using RpcClient client = Common.Client(parsed, endpoints);
            KeyspaceListResponse seen = await ReadAsync(client, Common.TimeoutOf(parsed, timeout), cancellationToken);
            TextWriter output = parsed.InvocationConfiguration.Output;
            if (Common.IsJson(parsed, format)) { KvOutput.Json(output, seen); }
            else { Write(output, ShardsOf(seen)); }
            return (int)ExitCode.Ok;
        });
        return verb;
    }

    private static Verb Show()
    {
        Argument<ulong> number = Number();
        var (endpoints, timeout, format) = (Common.ClusterEndpoints(), Common.Timeout(), Common.Format());
        var verb = new Verb("show", "Show one shard. Exit code 3 if there is none of that number.", "quorate shard show 4", "quorate shard show 4 --format json") { number, endpoints, timeout, format };
        verb.SetAction(async (parsed, cancellationToken) =>
        {
            using RpcClient client = Common.Client(parsed, endpoints);
            KeyspaceListResponse seen = await ReadAsync(client, Common.TimeoutOf(parsed, timeout), cancellationToken);
            (string Keyspace, GroupInfo Shard)[] found = [.. ShardsOf(seen).Where(one => one.Shard.Shard == parsed.GetValue(number))];
            if (found.Length == 0) { throw new CliException(ExitCode.Precondition, $"There is no shard {parsed.GetValue(number)}. 'quorate shard list' shows all."); }
            TextWriter output = parsed.InvocationConfiguration.Output;
            if (Common.IsJson(parsed, format)) { KvOutput.Json(output, found[0].Shard); }
            else { Write(output, found); }
            return (int)ExitCode.Ok;
        });
        return verb;
    }

    private static Verb Move()
    {
        Argument<ulong> number = Number();
        var from = new Option<string>("--from") { Description = "The member that gives up its copy: its name, or its id as member list shows it.", HelpName = "member", Required = true };
        var to = new Option<string>("--to") { Description = "The member that gets one first.", HelpName = "member", Required = true };
        var (endpoints, timeout, format) = (Common.ClusterEndpoints(), Common.Timeout(), Common.Format());
        var verb = new Verb(
            "move",
            "Begin to move a copy of a shard that has a number of copies. It is not pinned there: balance may move it later. Exit code 3, with the reason, if it cannot be moved, 5 if the outcome is unknown.",
            "quorate shard move 4 --from a --to d")
        {
            number, from, to, endpoints, timeout, format,
        };
        verb.SetAction(async (parsed, cancellationToken) =>
        {
            (ulong moved, TimeSpan wait) = (parsed.GetValue(number), Common.TimeoutOf(parsed, timeout));
            using RpcClient client = Common.Client(parsed, endpoints);
            Member giver = await MemberCalls.FindAsync(client, parsed.GetValue(from)!, wait, cancellationToken);
            Member taker = await MemberCalls.FindAsync(client, parsed.GetValue(to)!, wait, cancellationToken);
            ShardMoveResponse response = await VerbCalls.CallAsync(
                client, Rpcs.ShardMove, new ShardMoveRequest { Shard = moved, From = giver.ID, To = taker.ID }, wait, isWrite: true, cancellationToken);
            TextWriter output = parsed.InvocationConfiguration.Output;
            if (Common.IsJson(parsed, format)) { KvOutput.Json(output, response); }
            else { output.WriteLine($"shard {moved} moves from {giver.Name} to {taker.Name}; how far it is: quorate cluster status"); }
            return (int)ExitCode.Ok;
        });
        return verb;
    }

    private static Verb Split()
    {
        Argument<ulong> number = Number();
        var at = new Option<int>("--at") { Description = "The first slot of the new group. Default: the middle of those that the shard has.", HelpName = "slot" };
        var (endpoints, timeout, format) = (Common.ClusterEndpoints(), Common.Timeout(), Common.Format());
        var verb = new Verb(
            "split",
            "Give the last slots of a shard to a new one, on the same members, and wait until that has a leader. Nothing is copied. Exit code 3 if it cannot be split, 5 if the outcome is unknown.",
            "quorate shard split 4", "quorate shard split 4 --at 12000")
        {
            number, at, endpoints, timeout, format,
        };
        verb.SetAction(async (parsed, cancellationToken) =>
        {
            (ulong split, TimeSpan wait) = (parsed.GetValue(number), Common.TimeoutOf(parsed, timeout));
            using RpcClient client = Common.Client(parsed, endpoints);
            long start = Stopwatch.GetTimestamp();
            KeyspaceResponse begun = await VerbCalls.CallAsync(client, Rpcs.ShardSplit, new ShardSplitRequest { Shard = split, Slot = parsed.GetValue(at) }, wait, isWrite: true, cancellationToken);
            GroupInfo? made = null;
            while (made is null)
            {
                TimeSpan left = wait - Stopwatch.GetElapsedTime(start);
                if (left <= TimeSpan.Zero) { throw new CliException(ExitCode.OutcomeUnknown, $"Shard {split} is being split; shard {begun.Shard} has no slots yet. 'quorate shard show {begun.Shard}' tells when it has."); }
                GroupInfo[] shards = [.. ShardsOf(await ReadAsync(client, left, cancellationToken)).Select(static one => one.Shard)];
                GroupInfo? child = shards.FirstOrDefault(one => one.Shard == begun.Shard);
                if (child is null) { throw new CliException(ExitCode.Precondition, $"Shard {split} was not split: its members were changing, or its keyspace has become a cache. Try again."); }
                if (child is { IsBegun: false }) { made = child; }
                else { await Task.Delay(BetweenLooks, cancellationToken); }
            }

            TextWriter output = parsed.InvocationConfiguration.Output;
            if (Common.IsJson(parsed, format)) { KvOutput.Json(output, made); }
            else { output.WriteLine($"shard {split} split: shard {made.Shard} has slots {made.FirstSlot} to {made.LastSlot}"); }
            return (int)ExitCode.Ok;
        });
        return verb;
    }

    private static Argument<ulong> Number() => new("shard") { Description = "Its number, as 'quorate shard list' shows it." };

    private static Task<KeyspaceListResponse> ReadAsync(RpcClient client, TimeSpan wait, CancellationToken cancellationToken) =>
        VerbCalls.CallAsync(client, Rpcs.KeyspaceList, new KeyspaceListRequest(), wait, isWrite: false, cancellationToken);

    // A keyspace with one group tells of it in its own line.
    private static IEnumerable<(string Keyspace, GroupInfo Shard)> ShardsOf(KeyspaceListResponse seen) => seen.Keyspaces.SelectMany(static keyspace => keyspace.Parts.Count > 0
        ? keyspace.Parts.Select(part => (keyspace.Name, part))
        : [(keyspace.Name, new GroupInfo { Shard = keyspace.Shard, Leader = keyspace.Leader, Members = { keyspace.Members }, DbSize = keyspace.DbSize, RaftTerm = keyspace.RaftTerm, RaftAppliedIndex = keyspace.RaftAppliedIndex })]);

    private static void Write(TextWriter output, IEnumerable<(string Keyspace, GroupInfo Shard)> shards) => Table.Write(
        output,
        [
            ["SHARD", "KEYSPACE", "SLOTS", "LEADER", "TERM", "APPLIED", "SIZE", "MEMBERS", "SPLIT FROM"],
            .. shards.Select(static one => (string[])
            [
                Text(one.Shard.Shard), one.Keyspace, one.Shard.LastSlot == 0 ? "all" : $"{one.Shard.FirstSlot}-{one.Shard.LastSlot}{(one.Shard.IsBegun ? " soon" : "")}",
                one.Shard.Leader == 0 ? "none" : Table.Hex(one.Shard.Leader), Known(one.Shard.RaftTerm), Known(one.Shard.RaftAppliedIndex), Table.Size(one.Shard.DbSize),
                Text((ulong)one.Shard.Members.Count), Known(one.Shard.SplitFrom),
            ]),
        ]);

    // The member that answers knows no more of groups that others hold.
    private static string Known(ulong value) => value == 0 ? "-" : Text(value);

    private static string Text(ulong value) => value.ToString(CultureInfo.InvariantCulture);
}
