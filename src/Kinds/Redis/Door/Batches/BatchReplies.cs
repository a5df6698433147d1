using Quorate.Node;
using Quorate.Redis.Machine;
using Quorate.Replication;

namespace Quorate.Redis.Door;

/// <summary>Writes the errors of a batch that has failed, and passes replies on while a batch still runs.</summary>
/// <remarks>A method that returns a Boolean returns false if the connection ends.</remarks>
/// <param name="session">The session.</param>
/// <param name="reply">Holds the replies that were not passed to the output yet.</param>
internal sealed class BatchReplies(RedisSession session, ReplyWriter reply)
{
    /// <summary>The error for a command that has waited in vain for the lock of a transaction.</summary>
    public const string Locked =
        "TRYAGAIN a transaction across shards has locked a key of this command for too long; nothing was done";

    /// <summary>Where the last batch spent its time, if it was slow or is traced.</summary>
    public RequestTimes? Times { get; set; }

    /// <summary>What the client got in place of the last batch's replies.</summary>
    public string? Refusal { get; set; }

    /// <summary>Forgets the last batch.</summary>
    public void Begin()
    {
        reply.Bytes.Clear();
        (Times, Refusal) = (null, null);
    }

    /// <summary>Applies <see cref="LocalReceivers"/> to the replies that are about to be sent.</summary>
    public void CountReceivers() => session.Batch.Receivers?.Rewrite(reply);

    /// <summary>Passes the replies so far to the output, before the rest of the batch runs.</summary>
    public void PassOn()
    {
        CountReceivers();
        session.Audit.Take(reply.Bytes.Written);
        if (!session.IsMute) { session.Output.Take(reply.Bytes); }
        reply.Bytes.Clear(maxRetainedBytes: session.Output.Client.KeptBytes);
    }

    /// <summary>The error for an outcome, with the reason if this member refuses to serve.</summary>
    public string? Explain(RequestOutcome outcome) =>
        outcome == RequestOutcome.NoLeader && session.Keyspace.HoldReason is { } reason
            ? $"NOREPLICAS {reason}"
            : OutcomeErrors.Of(outcome);

    /// <summary>Answers commands that have failed. If their outcome is unknown, it ends the connection.</summary>
    public bool Fail(RequestOutcome outcome, int replies)
    {
        if (outcome is RequestOutcome.NoSpace or RequestOutcome.OverQuota) { session.Keyspace.IsShortOfSpace = true; }
        string? error = Explain(outcome);
        Refusal = error ?? "no answer in time, outcome unknown";
        if (error is not null)
        {
            WriteErrors(error, replies);
            return true;
        }

        session.IsClosing = true; // As with a server that dies: the client would take any error for a refusal.
        return false;
    }

    /// <summary>
    /// Fails the remaining commands. If the shard has left this member, none of them has run, so another member may
    /// take them over with the connection.
    /// </summary>
    public bool LeaveOrFail(RequestOutcome outcome)
    {
        if (outcome != RequestOutcome.NoShard || !session.TryLeave()) { return Fail(outcome, session.Batch.Count); }
        PassOn();
        session.Batch.Commands.ForEach(session.Handover.Keep);
        return false;
    }

    /// <summary>Answers a batch whose user the first shard has not confirmed.</summary>
    public bool RefuseUser(string error)
    {
        if (error == OutcomeErrors.NoShard) { return LeaveOrFail(RequestOutcome.NoShard); }
        WriteErrors(error, session.Batch.Count);
        return true;
    }

    /// <summary>Answers the remaining commands with an error, and records it as the <see cref="Refusal"/>.</summary>
    public void Refuse(string error) => WriteErrors(Refusal = error, session.Batch.Count);

    /// <summary>Answers the last commands of the batch with an error. In a transaction, only EXEC gets it.</summary>
    public void WriteErrors(string error, int replies)
    {
        session.NoteOmitted();
        bool isQueued = false;
        for (int left = replies; left > 0; left--)
        {
            string? name = session.Batch.HasTransactions ? session.Batch.Specs[^left].Name : null;
            isQueued = name == "multi" || (isQueued && name != "exec");
            if (isQueued) { reply.Simple(name == "multi" ? "OK"u8 : "QUEUED"u8); }
            else { reply.Error(error); }
        }
    }
}
