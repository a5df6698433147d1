using System.CommandLine;
using System.Text;
using Google.Protobuf;
using Quorate.Cli;
using Quorate.Client.Calls;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Leases;

namespace Quorate.Kv;

/// <summary><c>quorate kv get|put|delete|txn</c>.</summary>
internal static class KeysCommand
{
    /// <summary>The most bytes read from stdin: more than any server takes, less than would hurt here.</summary>
    private const int MaxInputBytes = 16 * 1024 * 1024;

    private static readonly string TooLarge = $"Standard input exceeds the limit of {MaxInputBytes} bytes.";

    /// <summary>Creates the verb.</summary>
    public static Command Create() => new Verb(
        "kv", "Read and write keys through the etcd v3 API.",
        "quorate kv put greeting hello", "quorate kv get greeting", "quorate kv get --prefix app/ --keys-only",
        "quorate kv delete greeting --endpoints http://127.0.0.1:2379,http://127.0.0.1:22379")
    {
        Get(), Put(), Delete(), Txn(),
    };

    private static Verb Get()
    {
        var keys = new KeyRangeOptions();
        var revision = new Option<long>("--rev") { Description = "Read at this revision. Default: the latest." };
        var limit = new Option<long>("--limit")
        {
            Description = "Maximum number of keys to return. Default: no limit.",
        };
        var keysOnly = new Option<bool>("--keys-only") { Description = "Print only the keys." };
        var valuesOnly = new Option<bool>("--print-value-only") { Description = "Print only the values." };
        var countOnly = new Option<bool>("--count-only") { Description = "Print only the number of keys." };
        var serializable = new Option<bool>("--serializable")
        {
            Description = "Read the member's local state, which may be stale. By default, reads are linearizable.",
        };
        var (endpoints, timeout, format) = (Common.Endpoints(), Common.Timeout(), Common.Format());
        var verb = new Verb(
            "get", "Read a key or a range of keys. Exit code 3 if no key matches.",
            "quorate kv get greeting", "quorate kv get --prefix app/ --limit 10", "quorate kv get greeting --rev 7 --format json")
        {
            keys.Key, keys.End, keys.Prefix, keys.FromKey,
            revision, limit, keysOnly, valuesOnly, countOnly, serializable, endpoints, timeout, format,
        };
        verb.SetAction(async (parsed, cancellationToken) =>
        {
            (ByteString first, ByteString last) = keys.Of(parsed);
            using RpcClient client = Common.Client(parsed, endpoints);
            RangeResponse response = await VerbCalls.CallAsync(
                client, Rpcs.Range,
                new RangeRequest
                {
                    Key = first,
                    RangeEnd = last,
                    Revision = parsed.GetValue(revision),
                    Limit = parsed.GetValue(limit),
                    KeysOnly = parsed.GetValue(keysOnly),
                    CountOnly = parsed.GetValue(countOnly),
                    Serializable = parsed.GetValue(serializable),
                },
                Common.TimeoutOf(parsed, timeout), isWrite: false, cancellationToken);
            TextWriter output = parsed.InvocationConfiguration.Output;
            if (Common.IsJson(parsed, format)) { KvOutput.Json(output, response); }
            else if (parsed.GetValue(countOnly)) { output.WriteLine(response.Count); }
            else
            {
                KvOutput.Keys(output, response.Kvs, parsed.GetValue(keysOnly), parsed.GetValue(valuesOnly));
                if (response.More)
                {
                    parsed.InvocationConfiguration.Error.WriteLine($"{response.Kvs.Count} of {response.Count} keys; raise --limit for more");
                }
            }

            return (int)(response.Count == 0 && !parsed.GetValue(countOnly) ? ExitCode.Precondition : ExitCode.Ok);
        });
        return verb;
    }

    private static Verb Put()
    {
        var key = new Argument<string>("key") { Description = "The key." };
        var value = new Argument<string?>("value")
        {
            Description = "The value. If it is omitted or '-', it is read from standard input, byte for byte.",
            Arity = ArgumentArity.ZeroOrOne,
        };
        var prevKv = new Option<bool>("--prev-kv") { Description = "Print the previous key and value." };
        var lease = new Option<string?>("--lease")
        {
            Description = "Attach the key to this lease (hexadecimal ID). The key is deleted when the lease expires.",
            HelpName = "id",
        };
        var ttl = new Option<long?>("--ttl")
        {
            Description = "Delete the key after this time, by attaching it to a new lease. A plain number means "
                + "seconds.",
            HelpName = "duration",
            CustomParser = static given => Quantity.WholeSeconds(given),
        };
        var (endpoints, timeout, format) = (Common.Endpoints(), Common.Timeout(), Common.Format());
        var verb = new Verb(
            "put", "Write a key. Exit code 5 if the outcome is unknown.",
            "quorate kv put greeting hello", "quorate kv put session alice --ttl 30s",
            "quorate kv put config < config.json")
        {
            key, value, prevKv, lease, ttl, endpoints, timeout, format,
        };
        verb.SetAction(async (parsed, cancellationToken) =>
        {
            long? seconds = parsed.GetValue(ttl);
            if (seconds < 1) { throw new CliException(ExitCode.Usage, $"--ttl is {seconds}; it must be at least 1s."); }
            if (seconds is not null && parsed.GetValue(lease) is not null)
            {
                throw new CliException(ExitCode.Usage, "Give only one of --ttl and --lease.");
            }

            ByteString bytes = parsed.GetValue(value) is { } text and not "-"
                ? ByteString.CopyFromUtf8(text)
                : await ReadInputAsync(cancellationToken);
            using RpcClient client = Common.Client(parsed, endpoints);
            long leaseId = parsed.GetValue(lease) is { } id ? LeaseId.Parse(id) : 0;
            if (seconds is not null)
            {
                // If the grant fails, the key is certainly unchanged, and a lease without keys expires by itself.
                LeaseGrantResponse granted = await VerbCalls.CallAsync(
                    client, Rpcs.LeaseGrant, new LeaseGrantRequest { TTL = seconds.Value },
                    Common.TimeoutOf(parsed, timeout), isWrite: false, cancellationToken);
                leaseId = granted.ID;
            }

            PutResponse response = await VerbCalls.CallAsync(
                client, Rpcs.Put,
                new PutRequest
                {
                    Key = ByteString.CopyFromUtf8(parsed.GetValue(key)!),
                    Value = bytes,
                    PrevKv = parsed.GetValue(prevKv),
                    Lease = leaseId,
                },
                Common.TimeoutOf(parsed, timeout), isWrite: true, cancellationToken);
            TextWriter output = parsed.InvocationConfiguration.Output;
            if (Common.IsJson(parsed, format)) { KvOutput.Json(output, response); }
            else
            {
                output.WriteLine("OK");
                if (response.PrevKv is { } old) { KvOutput.Keys(output, [old], false, false); }
            }

            return (int)ExitCode.Ok;
        });
        return verb;
    }

    private static Verb Delete()
    {
        var keys = new KeyRangeOptions();
        var prevKv = new Option<bool>("--prev-kv") { Description = "Print the deleted keys and values." };
        var (endpoints, timeout, format) = (Common.Endpoints(), Common.Timeout(), Common.Format());
        var verb = new Verb(
            "delete", "Delete a key or a range of keys, and print the number deleted. Exit code 3 if no key matches.",
            "quorate kv delete greeting", "quorate kv delete --prefix app/")
        {
            keys.Key, keys.End, keys.Prefix, keys.FromKey,
            prevKv, endpoints, timeout, format,
        };
        verb.SetAction(async (parsed, cancellationToken) =>
        {
            (ByteString first, ByteString last) = keys.Of(parsed);
            using RpcClient client = Common.Client(parsed, endpoints);
            DeleteRangeResponse response = await VerbCalls.CallAsync(
                client, Rpcs.DeleteRange,
                new DeleteRangeRequest { Key = first, RangeEnd = last, PrevKv = parsed.GetValue(prevKv) },
                Common.TimeoutOf(parsed, timeout), isWrite: true, cancellationToken);
            TextWriter output = parsed.InvocationConfiguration.Output;
            if (Common.IsJson(parsed, format)) { KvOutput.Json(output, response); }
            else
            {
                output.WriteLine(response.Deleted);
                KvOutput.Keys(output, response.PrevKvs, false, false);
            }

            return (int)(response.Deleted == 0 ? ExitCode.Precondition : ExitCode.Ok);
        });
        return verb;
    }

    private static Verb Txn()
    {
        var (endpoints, timeout, format) = (Common.Endpoints(), Common.Timeout(), Common.Format());
        var verb = new Verb(
            "txn",
            "Run an atomic transaction. The command reads etcdctl's text format from standard input: comparisons, an "
            + "empty line, the operations on success, an empty line, and the operations on failure. Exit code 3 if a "
            + "comparison fails.",
            "printf 'version(\"lock\") = \"0\"\\n\\nput lock me\\n\\nget lock\\n' | quorate kv txn")
        {
            endpoints, timeout, format,
        };
        verb.SetAction(async (parsed, cancellationToken) =>
        {
            ReadOnlyMemory<byte> text =
                await TextInput.ReadAsync(Console.OpenStandardInput(), MaxInputBytes, TooLarge, cancellationToken);
            TxnRequest request;
            try
            {
                request = TxnText.Parse(Encoding.UTF8.GetString(text.Span));
            }
            catch (TxnTextException e)
            {
                throw new CliException(ExitCode.Usage, e.Message, e);
            }

            using RpcClient client = Common.Client(parsed, endpoints);
            TxnResponse response = await VerbCalls.CallAsync(
                client, Rpcs.Txn, request, Common.TimeoutOf(parsed, timeout), isWrite: true, cancellationToken);
            if (Common.IsJson(parsed, format)) { KvOutput.Json(parsed.InvocationConfiguration.Output, response); }
            else { KvOutput.Txn(parsed.InvocationConfiguration.Output, response); }
            return (int)(response.Succeeded ? ExitCode.Ok : ExitCode.Precondition);
        });
        return verb;
    }

    internal static (ByteString Key, ByteString End) Range(string key, string? end, bool isPrefix, bool isFromKey)
    {
        if ((end is null ? 0 : 1) + (isPrefix ? 1 : 0) + (isFromKey ? 1 : 0) > 1)
        {
            throw new CliException(ExitCode.Usage, "Give only one of <end>, --prefix and --from-key.");
        }

        ByteString bytes = ByteString.CopyFromUtf8(key);
        return isPrefix ? EtcdRange.Prefix(bytes)
            : isFromKey ? EtcdRange.From(bytes)
            : (bytes, end is null ? ByteString.Empty : ByteString.CopyFromUtf8(end));
    }

    private static async Task<ByteString> ReadInputAsync(CancellationToken cancellationToken)
    {
        using Stream stdin = Console.OpenStandardInput();
        using var buffer = new MemoryStream();
        byte[] piece = new byte[64 * 1024];
        int read;
        while ((read = await stdin.ReadAsync(piece, cancellationToken)) > 0)
        {
            buffer.Write(piece, 0, read);
            if (buffer.Length > MaxInputBytes) { throw new CliException(ExitCode.Usage, TooLarge); }
        }

        return ByteString.CopyFrom(buffer.GetBuffer(), 0, (int)buffer.Length);
    }
}
