using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// The proposer's feature level, as a varuint at the end of a message with commands. It is absent below
/// <see cref="FeatureLevel.OrderedLevels"/>. A member that does not support that feature level rejects the message as
/// malformed, so it never proposes the commands under older rules.
/// </summary>
public static class LevelSuffix
{
    /// <summary>
    /// Appends the feature level to a message, unless it is below <see cref="FeatureLevel.OrderedLevels"/>.
    /// </summary>
    public static void Write(ByteWriter message, int level)
    {
        if (FeatureLevel.FloorOf(level) != FeatureLevel.First) { message.VarUInt((ulong)level); }
    }

    /// <summary>
    /// Reads the end of a message. Returns false if the suffix is malformed, or if this build does not support the
    /// feature level.
    /// </summary>
    public static bool TryRead(ref ByteReader message, out int level)
    {
        level = FeatureLevel.First;
        if (message.AtEnd) { return true; }
        level = message.ReadCount(FeatureLevel.Newest);
        return message.AtEnd && level >= FeatureLevel.OrderedLevels;
    }
}
