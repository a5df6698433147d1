using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>The version of Redis that Quorate reports. Client libraries choose their commands by it.</summary>
public static class RedisVersion
{
    private static readonly Version Earlier = new(7, 2, 4);

    /// <summary>The version that this build reports to clients.</summary>
    public static Version Current { get; } = new(7, 4, 0);

    /// <summary>The version that a script sees. A script can store it, so it follows the entry's level.</summary>
    internal static Version At(int level) => level >= FeatureLevel.Redis8Commands ? Current : Earlier;
}
