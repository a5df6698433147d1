using System.CommandLine;
using System.Globalization;
using Google.Protobuf.Collections;
using Quorate.Cli;
using Quorate.Client.Calls;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.StateMachines.Transactions;

namespace Quorate.Transactions;

/// <summary><c>quorate transaction list|settle|reopen</c>.</summary>
internal static class TransactionAdminCommands
{
    /// <summary>Creates <c>list</c>.</summary>
    public static Verb List()
    {
        var (endpoints, timeout, format) = (Common.ClusterEndpoints(), Common.Timeout(), Common.Format());
        var verb = new Verb(
            "list",
            "List the prepared parts, commit records and closed gates of all shards. Needs the root user. Exit code 10 "
            + "if no replica of some shard answers.",
            "quorate transaction list", "quorate transaction list --format json")
        {
            endpoints, timeout, format,
        };
        verb.SetAction(async (parsed, stop) =>
        {
            using RpcClient client = Common.Client(parsed, endpoints);
            TransactionListResponse response = await VerbCalls.CallAsync(
                client, Rpcs.TransactionList, new(), Common.TimeoutOf(parsed, timeout), isWrite: false, stop);
            TextWriter output = parsed.InvocationConfiguration.Output;
            if (Common.IsJson(parsed, format)) { KvOutput.Json(output, response); }
            else { Write(output, response.Shards); }
            return (int)(response.Shards.All(static shard => shard.Member != 0) ? ExitCode.Ok : ExitCode.Unhealthy);
        });
        return verb;
    }

    /// <summary>Creates <c>settle</c>.</summary>
    public static Verb Settle()
    {
        var attempt = new Argument<string>("attempt") { Description = "The attempt, as 'transaction list' prints it." };
        var commit = new Option<bool>("--commit") { Description = "Apply the prepared parts." };
        var abort = new Option<bool>("--abort") { Description = "Discard the prepared parts." };
        var force = new Option<bool>("--force") { Description = "Settle even if the coordinator can still answer." };
        var (endpoints, timeout, format) = (Common.ClusterEndpoints(), Common.Timeout(), Common.Format());
        var verb = new Verb(
            "settle",
            "Commit or abort the prepared parts of a transaction whose coordinator is lost, and release their locks. "
            + "If the coordinator decided otherwise, the transaction stays half applied. Needs the root user. Exit "
            + "code 3 if the coordinator can still answer or no part is found, 5 if a shard did not answer.",
            "quorate transaction settle 3f2a9c0e5b7d1146-17 --abort")
        {
            attempt, commit, abort, force, endpoints, timeout, format,
        };
        verb.SetAction(async (parsed, stop) =>
        {
            if (parsed.GetValue(commit) == parsed.GetValue(abort) || AttemptId.Parse(parsed.GetValue(attempt)!) is null)
            {
                throw new CliException(
                    ExitCode.Usage,
                    "Give an attempt as 'quorate transaction list' prints it, and either --commit or --abort. Nothing "
                    + "was changed.");
            }

            var request = new TransactionSettleRequest
            {
                Attempt = parsed.GetValue(attempt),
                Decision = parsed.GetValue(commit) ? "commit" : "abort",
                Force = parsed.GetValue(force),
            };
            using RpcClient client = Common.Client(parsed, endpoints);
            TransactionSettleResponse response = await VerbCalls.CallAsync(
                client, Rpcs.TransactionSettle, request, Common.TimeoutOf(parsed, timeout), isWrite: true, stop);
            InvocationConfiguration console = parsed.InvocationConfiguration;
            if (Common.IsJson(parsed, format)) { KvOutput.Json(console.Output, response); }
            else if (response.Settled.Count > 0)
            {
                string done = parsed.GetValue(commit) ? "committed" : "aborted";
                console.Output.WriteLine($"attempt {request.Attempt} {done} in {Shards(response.Settled)}");
            }

            console.Error.WriteLine(
                "Warning: If the coordinator has decided otherwise, the transaction is now half applied.");
            return response.Unavailable.Count == 0 ? (int)ExitCode.Ok : throw new CliException(
                ExitCode.OutcomeUnknown,
                $"There was no answer from {Shards(response.Unavailable)}, where a part of the attempt may remain. "
                + "Repeat the command when a quorum is back.");
        });
        return verb;
    }

    /// <summary>Creates <c>reopen</c>.</summary>
    public static Verb Reopen()
    {
        var keyspace = new Argument<string>("keyspace") { Description = "The keyspace name." };
        var (endpoints, timeout, format) = (Common.ClusterEndpoints(), Common.Timeout(), Common.Format());
        var verb = new Verb(
            "reopen",
            "Let a keyspace accept transactions again after an interrupted 'keyspace delete'. Needs the root user.",
            "quorate transaction reopen team-a")
        {
            keyspace, endpoints, timeout, format,
        };
        verb.SetAction(async (parsed, stop) =>
        {
            var request = new TransactionReopenRequest { Keyspace = parsed.GetValue(keyspace) };
            using RpcClient client = Common.Client(parsed, endpoints);
            TransactionReopenResponse response = await VerbCalls.CallAsync(
                client, Rpcs.TransactionReopen, request, Common.TimeoutOf(parsed, timeout), isWrite: true, stop);
            TextWriter output = parsed.InvocationConfiguration.Output;
            if (Common.IsJson(parsed, format)) { KvOutput.Json(output, response); }
            else { output.WriteLine($"keyspace {request.Keyspace} accepts transactions"); }
            return (int)ExitCode.Ok;
        });
        return verb;
    }

    private static void Write(TextWriter output, RepeatedField<ShardTransactions> shards)
    {
        if (shards.Count == 0) { output.WriteLine("No shard has a prepared part, a commit record or a closed gate."); }
        WriteTable(output, "Prepared parts:", ["KEYSPACE", "SHARD", "ATTEMPT", "COORDINATOR", "AGE", "LOCKS"],
        [
            .. shards.SelectMany(static shard => shard.Parts, static (shard, part) => (string[])
            [
                shard.Keyspace, Text(shard.Shard), part.Attempt,
                $"{part.Coordinator} ({(part.CoordinatorKeyspace.Length > 0 ? part.CoordinatorKeyspace : "deleted")})",
                Age(part.AgeMs), Text(part.Locks),
            ]),
        ]);
        WriteTable(output, "Commit records:", ["KEYSPACE", "SHARD", "ATTEMPT", "PARTICIPANTS", "AGE"],
        [
            .. shards.SelectMany(static shard => shard.Records, static (shard, record) => (string[])
            [
                shard.Keyspace, Text(shard.Shard), record.Attempt,
                record.Participants.Count == 0 ? "-" : string.Join(',', record.Participants), Age(record.AgeMs),
            ]),
        ]);
        WriteTable(output, "Closed gates:", ["KEYSPACE", "SHARD", "STOPS", "OPENS"],
        [
            .. shards.SelectMany(static shard => shard.Gates, static (shard, gate) => (string[])
            [
                shard.Keyspace, Text(shard.Shard), Stops(gate),
                gate.Permanent ? $"with 'quorate transaction reopen {shard.Keyspace}'" : "within 2 s",
            ]),
        ]);
        foreach (ShardTransactions shard in shards)
        {
            string name = $"shard {shard.Shard} of keyspace {shard.Keyspace}";
            if (shard.Member == 0) { output.WriteLine($"No replica of {name} answered."); }
            else if (shard.Prepared > shard.Parts.Count || shard.CommitRecords > shard.Records.Count)
            {
                output.WriteLine(
                    $"The list is shortened: {name} has {shard.Prepared} prepared parts and {shard.CommitRecords} "
                    + "commit records.");
            }
        }
    }

    private static void WriteTable(TextWriter output, string title, string[] header, string[][] rows)
    {
        if (rows.Length == 0) { return; }
        output.WriteLine(title);
        Table.Write(output, [header, .. rows]);
    }

    private static string Stops(GateInfo gate) => gate.Level switch
    {
        GateInfo.Types.Level.Prepare => "new parts",
        GateInfo.Types.Level.Decide => "transactions",
        _ => "writes",
    };

    private static string Shards(RepeatedField<ulong> shards) =>
        $"shard{(shards.Count == 1 ? "" : "s")} {string.Join(", ", shards)}";

    private static string Age(long milliseconds) =>
        string.Create(CultureInfo.InvariantCulture, $"{milliseconds / 1000.0:F1}s");

    private static string Text(IFormattable number) => number.ToString(null, CultureInfo.InvariantCulture);
}
