using Xunit;

namespace Quorate.Fixtures;

/// <summary>Records what the server answered to each write to one keyspace, and compares reads with that.</summary>
internal sealed class Ledger(KindSample kind)
{
    private readonly List<(string Value, Answer Answer)> _writes = [];

    /// <summary>Names the keyspace in failures. Default: its kind.</summary>
    public string Name { get; init; } = kind.Name;

    /// <summary>Returns the ledger of a copy of the keyspace.</summary>
    public Ledger Copy()
    {
        var copy = new Ledger(kind) { Name = $"copy of {Name}" };
        copy._writes.AddRange(_writes);
        return copy;
    }

    /// <summary>Sends writes once. A closed connection leaves the outcome of those without a reply unknown.</summary>
    public static async Task<Answer[]> SendAsync(KindSample kind, KindConnection connection, params string[] values)
    {
        var answers = new List<Answer>();
        await connection.TryAsync(CollectAsync, ifClosed: false);
        return [.. answers, .. Enumerable.Repeat(Answer.Unknown, values.Length - answers.Count)];

        async Task<bool> CollectAsync(KindConnection open)
        {
            await foreach (Answer answer in kind.AppendAsync(open, values)) { answers.Add(answer); }
            return true;
        }
    }

    /// <summary>Creates the list and writes its first value. It waits until the keyspace is served.</summary>
    public async Task BeginAsync(KindConnection connection)
    {
        await Eventually.TrueAsync(() => connection.TryAsync(kind.PrepareAsync, false), $"a {Name} keyspace");
        await WriteAsync(connection);
    }

    /// <summary>Appends one new value of each size, and sends each once.</summary>
    public async Task<Answer[]> AppendAsync(KindConnection connection, params int[] sizes)
    {
        string[] values = [.. sizes.Select((size, i) => $"{_writes.Count + i}:".PadRight(size, 'v'))];
        Answer[] answers = await SendAsync(kind, connection, values);
        _writes.AddRange(values.Zip(answers));
        return answers;
    }

    /// <summary>Appends new values until one is acknowledged, so it outlasts an election.</summary>
    public Task WriteAsync(KindConnection connection, int size = 10) => Eventually.TrueAsync(
        async () => await AppendAsync(connection, size) is [Answer.Done], $"an acknowledged {Name} write");

    /// <summary>
    /// Waits until a read shows the acknowledged values in order, each value of unknown outcome at most once, and
    /// nothing else. It waits because a protocol may read from a replica that lags.
    /// </summary>
    public async Task CheckAsync(KindConnection connection)
    {
        string[] done = [.. Labels(Answer.Done)];
        string[] read = [];
        await Eventually.TrueAsync(
            async () =>
            {
                if (await connection.TryAsync(kind.ReadAsync, null) is not { } values) { return false; }
                read = [.. values.Select(Label)];
                return !done.Except(read).Any();
            },
            $"all acknowledged {Name} writes",
            () => $"Missing: {string.Join(' ', done.Except(read))}");
        Assert.Distinct(read);
        Assert.Equal(done, read.Except(Labels(Answer.Unknown)));
    }

    // A failure prints these in place of large values.
    private string Label(string value) => $"{Name}:{value.TrimEnd('v')}{value.Length}";

    private IEnumerable<string> Labels(Answer answer) =>
        _writes.Where(write => write.Answer == answer).Select(write => Label(write.Value));
}
