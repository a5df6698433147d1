using System.CommandLine;
using System.Diagnostics;
using System.Globalization;
using Google.Protobuf;
using Quorate.Cli;
using Quorate.Client.Calls;
using Quorate.FrontDoors.Etcd.Protos;
using Lease = Quorate.Client.Lease;

namespace Quorate.Locks;

/// <summary><c>quorate elect NAME VALUE</c> and <c>quorate elect NAME --listen</c>.</summary>
internal static class ElectCommand
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(250);

    // Pings end a connection on which nobody answers within 15 s: who has kept a stream for longer is there.
    private static readonly TimeSpan Proof = TimeSpan.FromSeconds(20);

    /// <summary>Creates the verb.</summary>
    public static Command Create()
    {
        var name = new Argument<string>("name") { Description = "The name of the election." };
        var value = new Argument<string?>("value")
        {
            Description = "The value to publish as the leader.",
            Arity = ArgumentArity.ZeroOrOne,
        };
        var listen = new Option<bool>("--listen", "-l")
        {
            Description = "Do not campaign. Print the leader and its value whenever they change.",
        };
        var (ttl, wait) = (LockCommand.Ttl(), LockCommand.Wait());
        var (endpoints, timeout, format) = (Common.Endpoints(), Common.Timeout(), Common.Format());
        var verb = new Verb(
            "elect",
            "Campaign in a leader election. When elected, the command prints the leader's key, value and fencing "
            + "token, and stays the leader until Ctrl+C. Exit code 1 if leadership is lost, 3 if --wait times out.",
            "quorate elect scheduler host-a:8080", "quorate elect scheduler --listen")
        {
            name, value, listen, ttl, wait, endpoints, timeout, format,
        };
        verb.SetAction(async (parsed, cancellationToken) =>
        {
            if (parsed.GetValue(listen) != parsed.GetValue(value) is null)
            {
                throw new CliException(ExitCode.Usage, "Give either <value> or --listen.");
            }

            using var signals = new StopSignals();
            using var stop = CancellationTokenSource.CreateLinkedTokenSource(signals.Token, cancellationToken);
            ByteString election = ByteString.CopyFromUtf8(parsed.GetValue(name)!);
            bool isJson = Common.IsJson(parsed, format);
            TextWriter output = parsed.InvocationConfiguration.Output;
            TimeSpan patience = LockCommand.WaitOf(parsed, wait);
            using RpcClient client = Common.Client(parsed, endpoints);
            if (parsed.GetValue(listen))
            {
                await ListenAsync(client, election, leader => Print(output, leader, isJson, stop), stop.Token);
                return (int)ExitCode.Ok;
            }

            TimeSpan callTime = Common.TimeoutOf(parsed, timeout);
            await using Lease lease = await HeldLease.GrantAsync(client, parsed.GetValue(ttl), callTime, stop.Token);
            var request = new CampaignRequest { Name = election, Value = ByteString.CopyFromUtf8(parsed.GetValue(value)!), Lease = lease.Id };
            CampaignResponse won;
            try
            {
                await LongCall.WaitForTurnAsync(client, parsed.GetValue(name)!, parsed.GetValue(value)!, patience, lease, stop.Token);
                won = await LongCall.CallAsync(client, Rpcs.Campaign, request, patience, lease, stop.Token);
            }
            catch (OperationCanceledException)
            {
                return (int)ExitCode.Failed; // Stopped before it led.
            }

            if (isJson) { KvOutput.Json(output, won); }
            else
            {
                KvOutput.Keys(output, [new KeyValue { Key = won.Leader.Key, Value = request.Value }], keysOnly: false, valuesOnly: false);
                output.WriteLine(string.Create(CultureInfo.InvariantCulture, $"token {won.Leader.Rev}"));
            }

            output.Flush();
            return await LockCommand.HoldAsync(lease, stop.Token);
        });
        return verb;
    }

    private static async Task ListenAsync(RpcClient client, ByteString name, Action<LeaderResponse> print, CancellationToken stop)
    {
        KeyValue? told = null;
        int failures = 0;
        bool isThere = false;
        for (int endpoint = 0; !stop.IsCancellationRequested; endpoint = (endpoint + 1) % client.Endpoints)
        {
            long begun = Stopwatch.GetTimestamp();
            try
            {
                await using RpcStream<LeaderRequest, LeaderResponse> stream =
                    client.OpenStream(Rpcs.Observe, endpoint, requireLeader: true, stop);
                await stream.WriteAsync(new LeaderRequest { Name = name });
                while (await stream.ReadAsync() is { } response)
                {
                    if (response.Kv.Equals(told)) { continue; } // Of a new stream: what the last one told.
                    told = response.Kv;
                    print(response);
                }
            }
            catch (OperationCanceledException) when (stop.IsCancellationRequested)
            {
                return;
            }
            catch (RpcFailure e) when (!e.WasSent || LongCall.MayChange(e))
            {
                // Every endpoint has had its turn, and there was never anybody. Before the first leader a stream is silent, however long it lasts.
                isThere |= told is not null || Stopwatch.GetElapsedTime(begun) > Proof;
                if (!isThere && ++failures >= client.Endpoints) { throw new CliException(ExitCode.CannotConnect, e.Message, e); }
            }
            catch (RpcFailure e)
            {
                throw new CliException(CliException.CodeOf(e, isWrite: false), e.Message, e);
            }

            await Task.Delay(Pause, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private static void Print(TextWriter output, LeaderResponse leader, bool isJson, CancellationTokenSource stop)
    {
        if (isJson) { KvOutput.Json(output, leader); }
        else { KvOutput.Keys(output, [leader.Kv], keysOnly: false, valuesOnly: false); }
        output.Flush();
        OutputPipe.CancelIfClosed(output, stop);
    }
}
