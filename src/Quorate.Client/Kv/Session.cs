using System.Globalization;
using Quorate.Client.Calls;

namespace Quorate.Client;

/// <summary>
/// Provides session consistency (read-your-writes and monotonic reads), whichever member serves a read. Pass it to
/// <see cref="KvClient.WithSession"/>. A session is thread-safe, and several clients can share it.
/// </summary>
/// <remarks>
/// Most reads then cost no more than a local read on one member. Writes of other clients may become visible with a
/// delay.
/// </remarks>
public sealed class Session
{
    private const int MostShards = 64; // As many as servers take.

    private readonly Lock _gate = new();
    private readonly SortedDictionary<ulong, long> _seen = []; // By keyspace, as servers number them: the revision.
    private bool _isComplete = true;
    private int _doubts; // How often nobody told what was seen.

    /// <summary>Creates a session that has not read or written anything.</summary>
    public Session()
    {
    }

    /// <summary>Continues another session, for example one from another process.</summary>
    /// <param name="token">The <see cref="Token"/> of the other session.</param>
    /// <exception cref="ArgumentException">The string is not a session token.</exception>
    public Session(string token)
    {
        ArgumentNullException.ThrowIfNull(token);
        foreach (string part in token.Split(','))
        {
            if (part == "*") { _isComplete = false; }
            else if (part != "0" && !TryAdd(part))
            {
                throw new ArgumentException($"'{token}' is not a session token", nameof(token));
            }
        }
    }

    /// <summary>The state of the session, as a string.</summary>
    public string Token
    {
        get
        {
            lock (_gate)
            {
                IEnumerable<string> parts = _seen.Select(static one => string.Create(CultureInfo.InvariantCulture, $"{one.Key}:{one.Value}"));
                string text = string.Join(',', _isComplete ? parts : parts.Append("*"));
                return text.Length == 0 ? "0" : text;
            }
        }
    }

    /// <summary>What a request says that begins now, and what <see cref="Saw"/> is told with its answer.</summary>
    internal (string Token, int Doubts) Ask()
    {
        lock (_gate) { return (Token, _doubts); }
    }

    /// <summary>Takes note of an answer. Null: there was none, or its server tells nothing of sessions; then nobody but the leader can know what was seen.</summary>
    /// <param name="answer">The answer.</param>
    /// <param name="doubts">As of <see cref="Ask"/>; null: it was asked just now.</param>
    internal void Saw(Freshness? answer, int? doubts = null)
    {
        string? token = answer?.Part("token");
        lock (_gate)
        {
            if (token is not null && (doubts ?? _doubts) != _doubts) { return; } // It may be older than a write of which nobody knows: the leader is asked still.
            if (token is not null && TryAdd(token)) { return; }
            _seen.Clear();
            _isComplete = false;
            _doubts++;
        }
    }

    private bool TryAdd(string part)
    {
        int colon = part.IndexOf(':', StringComparison.Ordinal);
        if (colon < 0
            || !ulong.TryParse(part.AsSpan(0, colon), NumberStyles.None, CultureInfo.InvariantCulture, out ulong shard)
            || !long.TryParse(part.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out long revision))
        {
            return false;
        }

        _seen[shard] = Math.Max(revision, _seen.GetValueOrDefault(shard));
        if (_seen.Count <= MostShards) { return true; }
        _seen.Remove(_seen.Keys.First(other => other != shard));
        _isComplete = false;
        return true;
    }
}
