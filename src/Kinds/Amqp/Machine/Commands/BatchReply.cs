using Quorate.Core;

namespace Quorate.Amqp.Machine;

/// <summary>What became of a whole batch. Unless it is done, nothing was applied.</summary>
public enum BatchStatus : byte
{
    /// <summary>The batch was applied, now or earlier, and each operation has a result.</summary>
    Done = 0,

    /// <summary>The command is malformed.</summary>
    Malformed = 1,

    /// <summary>The connection has ended. An earlier attempt of the batch may have been applied.</summary>
    Gone = 2,

    /// <summary>The number is neither the connection's last one nor the next.</summary>
    OutOfOrder = 3,

    /// <summary>The virtual host does not exist.</summary>
    NoVirtualHost = 4,

    /// <summary>The keyspace requires a login, and the caller has no valid one.</summary>
    Unauthenticated = 5,

    /// <summary>The caller has no right in the virtual host.</summary>
    Denied = 6,
}

/// <summary>Reads the reply to a batch: its status, and then the result of each operation in order.</summary>
public ref struct BatchReply
{
    private ByteReader _reader;

    /// <summary>Begins to read a reply.</summary>
    public BatchReply(ReadOnlySpan<byte> reply)
    {
        _reader = new(reply);
        Status = reply.IsEmpty ? BatchStatus.Malformed : (BatchStatus)_reader.U8();
    }

    /// <summary>What became of the batch.</summary>
    public BatchStatus Status { get; }

    /// <summary>Finds the part of a batch without a connection that has the outcome Later.</summary>
    /// <returns>Null if there is none; otherwise the length of the reply before it, and its command.</returns>
    public static (int DoneBytes, byte[] Command)? FindLater(ReadOnlySpan<byte> command, ReadOnlySpan<byte> reply)
    {
        var results = new BatchReply(reply);
        for (int count = 0; results._reader.Remaining > 0; count++)
        {
            int done = reply.Length - results._reader.Remaining;
            if (results.Next().Outcome == Outcome.Later) { return (done, BatchRunner.Skip(command, count)); }
        }

        return null;
    }

    /// <summary>Returns the next result.</summary>
    public OpResult Next() => OpResult.Read(ref _reader);

    /// <summary>Returns the remaining results.</summary>
    public List<OpResult> Rest()
    {
        var results = new List<OpResult>();
        while (_reader.Remaining > 0) { results.Add(Next()); }
        return results;
    }
}
