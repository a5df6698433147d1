using Quorate.Core;

namespace Quorate.Raft;

/// <summary>The state that is on disk once a <see cref="Ready"/> is durable.</summary>
/// <param name="Token">The Ready's token.</param>
/// <param name="Term">The current term when the Ready was taken.</param>
/// <param name="Vote">The vote in that term.</param>
/// <param name="Last">
/// The last log index that this Ready or an earlier Ready writes. A later truncation of the log lowers it.
/// </param>
internal readonly record struct PersistRecord(ulong Token, Term Term, ReplicaId Vote, LogIndex Last);

/// <summary>
/// The outstanding disk writes, oldest first. Each write is a <see cref="Ready"/> that the host (the caller of
/// <see cref="RaftCore"/>) has taken but not yet reported as durable.
/// </summary>
/// <remarks>
/// A truncation of the log also truncates every record. A write that completes late therefore cannot mark a replaced
/// entry as durable, even if another entry has since been appended at its index.
/// </remarks>
internal sealed class PersistQueue
{
    // Invariant: tokens increase along the list, and neither Term nor Last decreases.
    private readonly List<PersistRecord> _records = [];

    /// <summary>True if no write is outstanding.</summary>
    public bool IsEmpty => _records.Count == 0;

    /// <summary>The most recently issued token.</summary>
    public ulong LastToken { get; private set; }

    /// <summary>Adds a record and returns its token.</summary>
    public ulong Add(Term term, ReplicaId vote, LogIndex last)
    {
        Invariant.Holds(
            IsEmpty || (term >= _records[^1].Term && last >= _records[^1].Last),
            $"a write up to {last} in term {term} follows {_records[^1]}");
        LastToken++;
        _records.Add(new PersistRecord(LastToken, term, vote, last));
        return LastToken;
    }

    /// <summary>Limits all records to <paramref name="index"/>, after the log was truncated at that index.</summary>
    public void TruncateAfter(LogIndex index)
    {
        for (int i = 0; i < _records.Count; i++)
        {
            if (_records[i].Last > index) { _records[i] = _records[i] with { Last = index }; }
        }
    }

    /// <summary>
    /// Removes all records up to and including a token, and returns the newest of them. Returns false if the token was
    /// already completed.
    /// </summary>
    public bool TryComplete(ulong token, out PersistRecord newest)
    {
        Invariant.Holds(token <= LastToken, $"token {token} was never given out, the last one was {LastToken}");
        int count = 0;
        while (count < _records.Count && _records[count].Token <= token) { count++; }
        newest = count == 0 ? default : _records[count - 1];
        _records.RemoveRange(0, count);
        return count > 0;
    }
}
