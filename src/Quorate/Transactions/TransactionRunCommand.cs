using System.CommandLine;
using System.Text;
using System.Text.Json;
using Google.Protobuf.WellKnownTypes;
using Quorate.Cli;
using Quorate.Client.Calls;
using Quorate.Rpc.Transactions;

namespace Quorate.Transactions;

/// <summary><c>quorate transaction run</c>.</summary>
internal static class TransactionRunCommand
{
    /// <summary>Creates the command.</summary>
    public static Command Create()
    {
        var (endpoints, timeout) = (Common.ClusterEndpoints(), Common.Timeout(30, "for the outcome, with all retries"));
        var file = new Argument<string>("file")
        {
            Description = "The request as JSON. If it is omitted or '-', it is read from standard input.",
            DefaultValueFactory = static _ => "-",
        };
        var id = new Option<string?>("--id")
        {
            Description =
                "The id for a request that has none. Repeat it to learn an unknown outcome. Default: a random id.",
            HelpName = "text",
        };
        Option<string> format = Common.Format("json");
        var verb = new Verb(
            "run",
            "Commit conditions and operations in several keyspaces atomically. The command sends a request of POST "
            + "/v1/transactions, repeats it until its outcome is known, and prints the answer. Exit code 3 if a "
            + "condition is false, 5 if the outcome is unknown.",
            "quorate transaction run order.json", "quorate transaction run order.json --id order-4711")
        {
            file, id, endpoints, timeout, format,
        };
        verb.SetAction(async (parsed, stop) =>
        {
            TimeSpan wait = Common.TimeoutOf(parsed, timeout);
            using RpcClient client = Common.Client(parsed, endpoints);
            (byte[] request, string usedId) =
                WithId(await ReadAsync(parsed.GetValue(file)!, stop), parsed.GetValue(id));
            CallEnd<BytesValue> end =
                await TransactionRpc.SendAsync(client.Typed.Calls, request, onlyReads: false, wait, stop);
            BytesValue answer = end.Answer ?? throw Explain(end, usedId);
            JsonElement outcome = JsonElement.Parse(answer.Value.Span, TransactionRpc.Limits);
            parsed.InvocationConfiguration.Output.Write(Common.IsJson(parsed, format)
                ? answer.Value.ToStringUtf8()
                : string.Concat(LinesOf(outcome).Select(static line => $"{TerminalText.Clean(line)}\n")));
            return outcome.TryGetProperty("committed", out _) ? (int)ExitCode.Ok : (int)ExitCode.Precondition;
        });
        return verb;
    }

    private static IEnumerable<string> LinesOf(JsonElement outcome)
    {
        yield return outcome.TryGetProperty("error", out JsonElement error) ? $"{error.GetProperty("message")}"
            : outcome.TryGetProperty("repeated", out _) ? "Committed by an earlier request with this id."
            : "Committed.";
        if (outcome.TryGetProperty("resultsOmitted", out _)) { yield return "The results are too large to be shown."; }
        foreach (JsonElement part in Items("parts"))
        {
            yield return $"{part.GetProperty("keyspace")}: {part.GetProperty("results").GetRawText()}";
        }

        foreach (JsonElement failed in Items("failed"))
        {
            string place = failed.TryGetProperty("condition", out JsonElement condition)
                ? $"if[{condition}]"
                : $"then[{failed.GetProperty("operation")}]";
            yield return $"{failed.GetProperty("keyspace")}: parts[{failed.GetProperty("part")}].{place} is false";
        }

        JsonElement[] Items(string name) =>
            outcome.TryGetProperty(name, out JsonElement list) ? [.. list.EnumerateArray()] : [];
    }

    private static CliException Explain(CallEnd<BytesValue> end, string id)
    {
        RpcFailure failure = end.Failure!;
        return end.MayHaveHappened
            ? new(
                ExitCode.OutcomeUnknown,
                "The transaction may have committed, or may still commit. To learn the outcome, run the same request "
                + $"with --id '{id}' within 10 minutes. Last error: {failure.Message}")
            : new(CliException.CodeOf(failure, isWrite: false), failure.Message, failure);
    }

    private static async Task<byte[]> ReadAsync(string path, CancellationToken stop)
    {
        if (path != "-" && !File.Exists(path))
        {
            throw new CliException(ExitCode.Usage, $"The file '{path}' does not exist.");
        }

        Stream input = path == "-" ? Console.OpenStandardInput() : File.OpenRead(path);
        string tooLarge = RequestedTransaction.BodyTooLarge.Message;
        return (await TextInput.ReadAsync(input, RequestedTransaction.MaxBodyBytes, tooLarge, stop)).ToArray();
    }

    // The rest of the text stays as it is.
    private static (byte[] Request, string Id) WithId(byte[] request, string? wanted)
    {
        string? own;
        try
        {
            own = RequestedTransaction.Parse(request, credentials: default).Id;
        }
        catch (TransactionRefusedException refusal)
        {
            throw new CliException(ExitCode.Usage, refusal.Message, refusal);
        }

        if (own is not null)
        {
            return wanted is null || wanted == own
                ? (request, own)
                : throw new CliException(ExitCode.Usage, "The request has another id than --id. Omit one of them.");
        }

        string id = wanted ?? Guid.NewGuid().ToString();
        JsonElement parts = JsonElement.Parse(request, TransactionRpc.Limits).GetProperty("parts");
        string text = $$"""{"id":"{{JsonEncodedText.Encode(id)}}","parts":{{parts.GetRawText()}}}""";
        return (Encoding.UTF8.GetBytes(text), id);
    }
}
