using System.CommandLine;
using System.Globalization;
using System.Text.Json.Nodes;
using Google.Protobuf;
using Quorate.Cli;
using Quorate.Client.Calls;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Leases;
using Lease = Quorate.Client.Lease;

namespace Quorate.Locks;

/// <summary><c>quorate lock NAME [-- CMD args]</c>.</summary>
internal static class LockCommand
{
    /// <summary>Creates the verb.</summary>
    public static Command Create()
    {
        var name = new Argument<string>("name") { Description = "The name of the lock." };
        var command = new Argument<string[]>("command")
        {
            Description = "The command to run while holding the lock, after '--'. Without one, the lock is held until "
                + "Ctrl+C.",
            Arity = ArgumentArity.ZeroOrMore,
        };
        var (ttl, wait) = (Ttl(), Wait());
        var (endpoints, timeout, format) = (Common.Endpoints(), Common.Timeout(), Common.Format());
        var verb = new Verb(
            "lock",
            "Acquire a distributed lock and hold it while a command runs, or until Ctrl+C. The command gets the lock's "
            + "key in QUORATE_LOCK_KEY and the fencing token in QUORATE_LOCK_REV. It is killed if the lock is lost. "
            + "The exit code is that of the command, 1 if the lock is lost, or 3 if --wait times out.",
            "quorate lock nightly -- ./backup.sh --all", "quorate lock nightly --ttl 30s --wait 5m -- ./backup.sh",
            "quorate lock nightly")
        {
            name, command, ttl, wait, endpoints, timeout, format,
        };
        verb.SetAction(async (parsed, cancellationToken) =>
        {
            using var signals = new StopSignals();
            using var stop = CancellationTokenSource.CreateLinkedTokenSource(signals.Token, cancellationToken);
            TimeSpan patience = WaitOf(parsed, wait);
            TimeSpan callTime = Common.TimeoutOf(parsed, timeout);
            using RpcClient client = Common.Client(parsed, endpoints);
            await using Lease lease = await HeldLease.GrantAsync(client, parsed.GetValue(ttl), callTime, stop.Token);
            ByteString key;
            try
            {
                await LongCall.WaitForTurnAsync(client, parsed.GetValue(name)!, default, patience, lease, stop.Token);
                var request = new LockRequest { Name = ByteString.CopyFromUtf8(parsed.GetValue(name)!), Lease = lease.Id };
                key = (await LongCall.CallAsync(client, Rpcs.Lock, request, patience, lease, stop.Token)).Key;
            }
            catch (OperationCanceledException)
            {
                return (int)ExitCode.Failed; // Stopped before it was held.
            }

            RangeResponse read = await VerbCalls.CallAsync(
                client, Rpcs.Range, new RangeRequest { Key = key }, callTime, isWrite: false, CancellationToken.None);
            if (read.Kvs.Count == 0)
            {
                throw new CliException(ExitCode.Failed, "the lock was lost right after it was acquired");
            }

            long token = read.Kvs[0].CreateRevision;
            if (parsed.GetValue(command) is { Length: > 0 } guarded)
            {
                // That read may have taken long.
                if (!lease.IsAlive)
                {
                    throw new CliException(
                        ExitCode.Failed, "the lock was lost right after it was acquired; the command was not started");
                }

                if (stop.IsCancellationRequested) { return (int)ExitCode.Failed; }
                return await GuardedCommand.RunAsync(guarded, key.ToStringUtf8(), token, lease.Lost, stop.Token);
            }

            TextWriter output = parsed.InvocationConfiguration.Output;
            if (Common.IsJson(parsed, format))
            {
                output.WriteLine(new JsonObject { ["key"] = key.ToStringUtf8(), ["token"] = token, ["lease"] = LeaseId.Text(lease.Id) }.ToJsonString());
            }
            else { output.WriteLine(string.Create(CultureInfo.InvariantCulture, $"{key.ToStringUtf8()}\ntoken {token}")); }
            output.Flush();
            return await HoldAsync(lease, stop.Token);
        });
        return verb;
    }

    /// <summary><c>--ttl</c>, for what is held.</summary>
    public static Option<long> Ttl() => new("--ttl")
    {
        Description = "TTL of the lease. If this process dies or loses contact with the cluster, another client takes "
            + "over after this time. A plain number means seconds. Default: 10s.",
        HelpName = "duration",
        CustomParser = Quantity.WholeSeconds,
        DefaultValueFactory = _ => 10,
    };

    /// <summary><c>--wait</c>, for what is waited for.</summary>
    public static Option<double?> Wait() => new("--wait")
    {
        Description = "Maximum time to wait. A plain number means seconds. Default: no limit.",
        HelpName = "duration",
        CustomParser = static given => Quantity.Seconds(given),
    };

    /// <summary>The time to wait.</summary>
    /// <exception cref="CliException">It is out of range.</exception>
    public static TimeSpan WaitOf(ParseResult parsed, Option<double?> wait) => parsed.GetValue(wait) switch
    {
        null => Timeout.InfiniteTimeSpan,
        > 0 and <= 86_400 and double seconds => TimeSpan.FromSeconds(seconds),
        double seconds => throw new CliException(ExitCode.Usage, $"--wait is {seconds}; it must be more than 0 and at most 86400 seconds."),
    };

    /// <summary>Waits until it is to stop.</summary>
    /// <exception cref="CliException">The lease is lost.</exception>
    public static async Task<int> HoldAsync(Lease lease, CancellationToken stop)
    {
        using var end = CancellationTokenSource.CreateLinkedTokenSource(lease.Lost, stop);
        await Task.Delay(Timeout.Infinite, end.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return stop.IsCancellationRequested
            ? (int)ExitCode.Ok
            : throw new CliException(
                ExitCode.Failed, "the lock or leadership was lost because its lease could not be renewed in time");
    }
}
