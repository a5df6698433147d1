using Quorate.Core;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

/// <summary>One shard's part of a <see cref="ScatteredBatch"/>, with its replies.</summary>
/// <param name="shard">The shard, as it was when the batch was divided.</param>
/// <param name="protocol">2 or 3.</param>
internal sealed class ShardBatch(KeyspaceGroup shard, int protocol)
{
    /// <summary>The slots that the shard had then.</summary>
    public SlotRange Slots => shard.Slots;

    /// <summary>True if the shard has other slots by now. It has run none of the remaining commands.</summary>
    public bool WasSplit { get; set; }

    /// <summary>True if the next command has met the lock of a transaction.</summary>
    public bool IsLocked { get; private set; }

    /// <summary>The shard's id.</summary>
    public ShardId Shard => shard.Shard;

    /// <summary>The commands that have not run yet.</summary>
    public CommandBatch Batch { get; } = new();

    /// <summary>The specs of all commands, including those that have run.</summary>
    public List<CommandSpec> Specs { get; } = [];

    /// <summary>True if the commands go through the log.</summary>
    public bool IsWriting { get; set; }

    /// <summary>The replies, including those that were sent.</summary>
    public ByteWriter Replies { get; } = new();

    /// <summary>The bytes of the replies that were sent.</summary>
    public int Sent { get; private set; }

    /// <summary>The bytes of the replies that were not sent yet.</summary>
    public int Unsent => Replies.Length - Sent;

    /// <summary>Drops the replies that were sent.</summary>
    public void ForgetSent()
    {
        if (Sent == 0) { return; }
        byte[] rest = Replies.Written[Sent..].ToArray();
        Replies.Clear();
        Replies.Raw(rest);
        Sent = 0;
    }

    /// <summary>Takes the machine's reply.</summary>
    /// <returns>False if the commands have run, but their reply was cut off.</returns>
    public bool Take(ReadOnlySpan<byte> reply, out bool hasRead)
    {
        hasRead = (reply[0] & CommandBatch.HasRead) != 0;
        if ((reply[0] & CommandBatch.Cut) != 0) { return false; }
        bool isPart = (reply[0] & CommandBatch.Part) != 0;
        Replies.Raw(isPart ? reply[1..^4] : reply[1..]);
        bool isLocked = false;
        int part = isPart ? CommandBatch.CountIn(reply, out isLocked) : 0;
        (IsLocked, WasSplit) = (isLocked, isPart && part == 0 && !isLocked);
        if (isPart) { Batch.Skip(part); }
        else { Batch.Clear(); }
        return true;
    }

    /// <summary>Answers all remaining commands with an error.</summary>
    public void Refuse(string error)
    {
        var reply = new ReplyWriter(Replies) { Protocol = protocol };
        for (int left = Batch.Count; left > 0; left--) { reply.Error(error); }
        Batch.Clear();
    }

    /// <summary>Takes the next reply, if it is there. It is valid until this object changes.</summary>
    public bool TryTake(out ReadOnlySpan<byte> reply)
    {
        reply = default;
        if (Unsent == 0) { return false; }
        int end = RespScan.EndOfReply(Replies.Written, Sent);
        reply = Replies.Written[Sent..end];
        Sent = end;
        if (Unsent > 0) { return true; }
        Replies.Clear(); // The bytes stay where they are until others come.
        Sent = 0;
        return true;
    }
}
