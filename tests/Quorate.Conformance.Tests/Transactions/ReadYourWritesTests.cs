using System.Globalization;
using Quorate.Client;
using Xunit;

namespace Quorate.Conformance.Tests.Transactions;

/// <summary>
/// Random reads and writes inside one transaction, against a model. A read returns the model's value, or throws if
/// only the server can compute it. Some reads are still in progress during later writes.
/// </summary>
[Collection(nameof(ClientServer))]
public sealed class ReadYourWritesTests(ClientServer server)
{
    private const int Seeds = 20;
    private const int Keys = 3;

    private readonly Dictionary<int, long?> _model = [];
    private readonly HashSet<int> _written = [];
    private readonly HashSet<int> _computed = []; // A read of these may throw.
    private Random _random = new(0);
    private string _prefix = "";

    [Theory]
    [InlineData("etcd")]
    [InlineData("strings")]
    [InlineData("hashes")]
    [InlineData("items")]
    [InlineData("offsets")]
    public async Task A_read_returns_the_written_state_or_throws(string kind)
    {
        int answeredAfterWrite = 0;
        for (int seed = 0; seed < Seeds; seed++)
        {
            (_random, _prefix) = (new(seed), server.Unique());
            _model.Clear();

            // The second transaction starts from the state that the first one has committed.
            for (int round = 0; round < 2; round++) { answeredAfterWrite += await RunAsync(kind, seed); }
            long?[] stored = await server.Client.TransactAsync(
                one => Task.WhenAll(Enumerable.Range(0, Keys).Select(key => ReadAsync(kind, one, key))));
            Assert.Equal(Enumerable.Range(0, Keys).Select(key => _model.GetValueOrDefault(key)), stored);
        }

        Assert.InRange(answeredAfterWrite, Seeds, int.MaxValue);
    }

    private static long? Number(Blob? text) =>
        text is { } digits ? long.Parse(digits.ToString(), CultureInfo.InvariantCulture) : null;

    private static async Task<long?> ConvertAsync<T>(Task<T> read, Func<T, long?> convert) => convert(await read);

    // Returns the number of reads that were answered after a write of their key.
    private async Task<int> RunAsync(string kind, int seed)
    {
        _written.Clear();
        _computed.Clear();
        List<(Task<long?> Read, long? Expected, bool MayThrow, bool IsWritten)> reads = [];
        TransactionResult result = await server.Client.RunTransactionAsync(async transaction =>
        {
            for (int step = 0; step < 12; step++)
            {
                int key = _random.Next(Keys);
                if (_random.Next(2) == 0)
                {
                    Write(kind, transaction, key, _random.Next(1, 100));
                    continue;
                }

                Task<long?> read = ReadAsync(kind, transaction, key);
                reads.Add((read, _model.GetValueOrDefault(key), _computed.Contains(key), _written.Contains(key)));
                if (_random.Next(2) == 0) { await Task.WhenAny(read); }
            }

            await Task.WhenAny(Task.WhenAll(reads.Select(static one => one.Read)));
        });

        Assert.Equal((true, 1), (result.Committed, result.Runs));
        foreach ((Task<long?> read, long? expected, bool mayThrow, _) in reads)
        {
            if (mayThrow && read.Exception?.InnerException is InvalidOperationException) { continue; }
            Assert.Equal((seed, expected), (seed, await read));
        }

        return reads.Count(static one => one.IsWritten && one.Read.IsCompletedSuccessfully);
    }

    // It is not async, so that the transaction sees that the same task starts the read and makes the later writes.
    private Task<long?> ReadAsync(string kind, QuorateTransaction transaction, int key) => kind switch
    {
        "etcd" => ConvertAsync(transaction.Etcd("default").GetAsync(Name(key)), static found => Number(found?.Value)),
        "strings" => transaction.Redis("redis").GetInt64Async(Name(key)),
        "hashes" => ConvertAsync(transaction.Redis("redis").HashGetAsync(_prefix, Name(key)), Number),
        "items" => ConvertAsync(
            transaction.DynamoDb("dynamodb").GetAsync("numbers", ItemKey(key), _random.Next(2) == 0 ? ["n"] : []),
            static item => (long?)item?["n"].AsNumber()),
        _ => transaction.Kafka("kafka").GetOffsetAsync(Name(key), "events", 0),
    };

    private void Write(string kind, QuorateTransaction transaction, int key, long value)
    {
        (RedisPart redis, DynamoDbPart tables) = (transaction.Redis("redis"), transaction.DynamoDb("dynamodb"));
        int other = (key + 1) % Keys;
        long? old = _model.GetValueOrDefault(key);
        switch (kind, _random.Next(12))
        {
            case ("etcd", < 8):
                transaction.Etcd("default").Put(Name(key), $"{value}");
                Expect(key, value);
                break;
            case ("etcd", _):
                transaction.Etcd("default").Delete(Name(key));
                Expect(key, null);
                break;
            case ("strings", 0):
                redis.Increment(Name(key), value);
                Expect(key, (old ?? 0) + value, isComputed: true);
                break;
            case ("strings", 1):
                redis.Execute("mset", Name(key), $"{value}", Name(other), "7");
                Expect(key, value, isComputed: true);
                Expect(other, 7, isComputed: true);
                break;
            case ("strings", 2):
                redis.Execute("COPY", Name(key), Name(other), "REPLACE");
                Expect(other, old ?? _model.GetValueOrDefault(other), isComputed: true);
                _computed.Add(key);
                break;
            case ("strings", 3):
                redis.Execute("SET", Name(key), $"{value}", "NX");
                Expect(key, old ?? value, isComputed: true);
                break;
            case ("strings", 4):
                redis.Execute("EVAL", "return redis.call('INCR', KEYS[1])", "1", Name(key));
                Expect(key, (old ?? 0) + 1, isComputed: true);
                _computed.UnionWith(Enumerable.Range(0, Keys));
                break;
            case ("strings", 5 or 6):
                redis.Execute("DEL", Name(other), Name(key));
                Expect(key, null);
                Expect(other, null);
                break;
            case ("strings", _):
                redis.Set(Name(key), value);
                Expect(key, value);
                break;
            case ("hashes", 0):
                redis.HashIncrement(_prefix, Name(key), value);
                Expect(key, (old ?? 0) + value, isComputed: true);
                break;
            case ("hashes", 1):
                redis.HashDelete(_prefix, Name(key));
                Expect(key, null, isComputed: true);
                break;
            case ("hashes", _):
                redis.HashSet(_prefix, Name(key), $"{value}");
                Expect(key, value);
                break;
            case ("items", _) when _computed.Contains(key):
                break; // An update must be the only write of its item.
            case ("items", < 3) when !_written.Contains(key):
                tables.Update("numbers", ItemKey(key), "ADD n :n", new() { [":n"] = value });
                Expect(key, (old ?? 0) + value, isComputed: true);
                break;
            case ("items", < 6):
                tables.Delete("numbers", ItemKey(key));
                Expect(key, null);
                break;
            case ("items", _):
                // The client can merge two puts only after a call has named the table's key.
                tables.Require("numbers", new() { ["id"] = -1 }, "attribute_not_exists(id)");
                tables.Put("numbers", new(ItemKey(key)) { ["n"] = value });
                Expect(key, value);
                break;
            default:
                transaction.Kafka("kafka").CommitOffset(Name(key), "events", 0, value);
                Expect(key, value);
                break;
        }
    }

    private void Expect(int key, long? value, bool isComputed = false)
    {
        _model[key] = value;
        _written.Add(key);
        _ = isComputed ? _computed.Add(key) : _computed.Remove(key);
    }

    private string Name(int key) => $"{_prefix}/{key}";

    // Four spellings of one number.
    private Dictionary<string, DynamoDbValue> ItemKey(int key)
    {
        string[] spellings =
            [$"{_prefix}.{key}5", $"0{_prefix}.{key}500", $"{_prefix}{key}5e-2", $"{_prefix}{key}.5E-1"];
        return new() { ["id"] = DynamoDbValue.FromJson($$"""{"N":"{{spellings[_random.Next(4)]}}"}""") };
    }
}
