using System.Reflection;

namespace Quorate;

/// <summary>What this build was made from.</summary>
internal static class BuildInfo
{
    /// <summary>Three numbers.</summary>
    public static string Version { get; } = Informational(typeof(BuildInfo).Assembly)[0];

    /// <summary>The commit of the running program, or "unknown".</summary>
    public static string Commit => Informational(Assembly.GetEntryAssembly()) is [_, var commit] ? commit : "unknown";

    // "<version>+<commit>": the SDK appends the commit when it builds inside a git work tree.
    private static string[] Informational(Assembly? of) =>
        (of?.GetCustomAttribute<AssemblyInformationalVersionAttribute>()?.InformationalVersion ?? "0.0.0").Split('+', 2);
}
