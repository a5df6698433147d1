using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// The proposer's feature level, as a varuint at the end of a message with commands. It is absent below
/// <see cref="FeatureLevel.OrderedLevels"/>. A member that lacks the level finds the message malformed, so it never
/// proposes the commands under older rules.
/// </summary>
public static class LevelSuffix
{
    /// <summary>Appends the level to a message, if the level needs it.</summary>
    public static void Write(ByteWriter message, int level)
    {
        if (FeatureLevel.FloorOf(level) != FeatureLevel.First) { message.VarUInt((ulong)level); }
    }

    /// <summary>Reads the end of a message. Returns false if it is malformed, or this build lacks the level.</summary>
    public static bool TryRead(ref ByteReader message, out int level)
    {
        level = FeatureLevel.First;
        if (message.AtEnd) { return true; }
        level = message.Count(FeatureLevel.Newest);
        return message.AtEnd && level >= FeatureLevel.OrderedLevels;
    }
}
