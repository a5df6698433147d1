using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>
/// The memory that one command, script or transaction holds. All replicas count the same bytes against the same
/// replicated setting, so they refuse the same commands. Entries below <see cref="FeatureLevel.BoundedRedis"/> have no
/// limit.
/// </summary>
/// <param name="data">Has the setting and the entry's feature level.</param>
internal sealed class CommandMemory(Dataset data)
{
    /// <summary>The default limit, which fits a server with 512 MiB.</summary>
    public const long DefaultLimit = 128 * 1024 * 1024;

    /// <summary>The smallest limit that an operator can set.</summary>
    public const long MinLimit = 1024 * 1024;

    /// <summary>The largest one.</summary>
    public const long MaxLimit = 64L * 1024 * 1024 * 1024;

    /// <summary>How often a reply counts: a growing buffer, and the copy that the connection gets.</summary>
    public const int ReplyCopies = 3;

    /// <summary>What a copied element costs beside its bytes: an array's header, and its place in a list.</summary>
    public const int ElementOverhead = 40;

    private const int BytesPerScriptRow = 8;

    private long _limit; // 0: not read yet.

    /// <summary>True if the limit applies.</summary>
    public bool IsBounded => data.Level >= FeatureLevel.BoundedRedis;

    /// <summary>The limit in bytes.</summary>
    public long Limit => _limit > 0 ? _limit : _limit = Settings.ReadCommandMemoryLimit(data.Store);

    /// <summary>Called over a view whenever a command holds more than <see cref="MinLimit"/>. May throw.</summary>
    public Action? HoldsMuch { get; set; }

    /// <summary>The rows that the commands of one script may read and write.</summary>
    public long MaxScriptRows => Limit / BytesPerScriptRow;

    /// <summary>Bytes that are held until the transaction or script ends.</summary>
    public long Held { get; private set; }

    /// <summary>Bytes that are held until the current command ends.</summary>
    public long Working { get; set; }

    /// <summary>Bytes that the running script has allocated.</summary>
    public long Script { get; set; }

    /// <summary>All bytes that are counted.</summary>
    public long Used => Held + Working + Script;

    /// <summary>The size of the largest reply that still fits.</summary>
    public long ReplyRoom => Math.Max(0, Limit - Used) / ReplyCopies;

    /// <summary>Begins a command or a transaction.</summary>
    public void Clear() => (Held, Working, Script) = (0, 0, 0);

    /// <summary>Reads the setting again when it is needed next.</summary>
    public void ForgetLimit() => _limit = 0;

    /// <summary>Uses another limit than the setting, until <see cref="ForgetLimit"/>.</summary>
    public void OverrideLimit(long bytes) => _limit = bytes;

    /// <summary>Counts bytes until the current command ends. Outside a scope, it must not have written yet.</summary>
    public void Take(long bytes)
    {
        Working += bytes;
        Check(bytes);
    }

    /// <summary>Copies an element, and counts it until the current command ends.</summary>
    public byte[] Copy(ReadOnlySpan<byte> element)
    {
        Take(element.Length + ElementOverhead);
        return ByteArrays.Copy(element);
    }

    /// <summary>Counts bytes until the transaction or script ends.</summary>
    public void Hold(long bytes)
    {
        Held += bytes;
        Check(bytes);
    }

    /// <summary>The error of a command that exceeds the limit.</summary>
    public CommandLimitException Exceeded() => Exceeded($"needs more than {Limit} bytes of memory");

    /// <summary>The error of a command that exceeds a limit which the setting determines.</summary>
    public static CommandLimitException Exceeded(FormattableString excess) => new(
        $"ERR the command {FormattableString.Invariant(excess)}: split it, or raise {Settings.CommandMemoryLimit} " +
        "with CONFIG SET if every member has enough memory");

    private void Check(long bytes)
    {
        if (Used > MinLimit && IsBounded)
        {
            if (Used > Limit) { throw Exceeded(); }
            HoldsMuch?.Invoke();
        }

        data.Pacer?.Spend(bytes / 1024);
    }
}

/// <summary>A command would hold too much memory. It has written nothing yet, or a scope undoes its writes.</summary>
/// <param name="error">The error for the client.</param>
internal sealed class CommandLimitException(string error) : LimitReachedException(error);
