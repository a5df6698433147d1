using Quorate.Core;
using Xunit;

namespace Quorate.Conformance.Tests;

/// <summary>Releases whose promises are kept: what they stored opens, and they serve beside this build.</summary>
internal static class Release
{
    /// <summary>The first one's commit.</summary>
    public const string First = "060c5b5d202f34939633a15ed54b0b6e2e19e988";

    /// <summary>The commit of the second release, the first with Redis and Kafka keyspaces.</summary>
    public const string Second = "9535364ba2129427c8681f158e60a6597d066b3a";

    /// <summary>The commit of the third release, the first with S3, DynamoDB and transactions.</summary>
    public const string Third = "577889d0581a615bcbf8901283dffc3516850812";

    /// <summary>The commit of the fourth release, the first with message queues and encryption.</summary>
    public const string Fourth = "eada930dc5c9f2f5f7fcf5690e84502f10c1c688";

    /// <summary>The commit of the fifth release, the first with value files, SNS and schemas.</summary>
    public const string Fifth = "0c744923460ca30babb0e41498407e00433a8105";

    private const int NotInThisClone = 3;
    private const int MostSeconds = 1200; // A minute is usual, the first time; then it is there.

    private static readonly string[] All = [First, Second, Third, Fourth, Fifth];

    /// <summary>The feature level of a release, which is named by its commit or by the first digits of that.</summary>
    public static int LevelOf(string commit) =>
        FeatureLevel.Released[Array.FindIndex(All, known => known.StartsWith(commit, StringComparison.Ordinal))];

    /// <summary>The binary of a release, built from its commit; or a skip, if this clone does not have it.</summary>
    public static string Build(string commit)
    {
        Tool.Result result = Tool.Run(Tool.Find("bash"), [Path.Combine(Sources.Directory, "eng", "released-build.sh"), commit], seconds: MostSeconds);
        if (result.ExitCode == NotInThisClone) { Assert.Skip(result.Error.Trim()); }
        return Path.Combine(result.Succeeded().Trim(), "quorate");
    }
}
