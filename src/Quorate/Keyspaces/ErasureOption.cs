using System.CommandLine;
using System.Globalization;
using Quorate.Cli;
using Quorate.Core;
using Quorate.Doors;

namespace Quorate.Keyspaces;

/// <summary>The flag <c>--erasure</c>.</summary>
internal static class ErasureOption
{
    private static string Kinds => string.Join(
        ", ", DoorTable.Kinds.Catalog.All.Where(static kind => kind.Volumes is not null).Select(static k => k.Name));

    /// <summary>Creates the flag.</summary>
    public static Option<string> Create() => new("--erasure")
    {
        Description = "Store large objects with an erasure code. 4+2 needs 6 members, survives the loss of 2, and "
            + $"takes 1.5 times the space. It cannot be changed later. Only for {Kinds} keyspaces. Default: none.",
        HelpName = "data+parity",
    };

    /// <summary>Reads the flag's value for a keyspace of the named kind.</summary>
    public static ErasureScheme Parse(string? text, string kind)
    {
        if (text is null) { return default; }
        ErasureScheme code = text.Split('+') is [var data, var parity] ? new(Number(data), Number(parity)) : default;
        if (!code.IsValid)
        {
            throw new CliException(
                ExitCode.Usage,
                $"--erasure is '{text}'; it must be DATA+PARITY, such as 2+1 or 4+2, with at least 1 parity fragment, "
                + $"more data than parity, and at most {ErasureScheme.MaxFragments} in all. Nothing was changed.");
        }

        // An older server would ignore the code, and create the keyspace without it.
        return DoorTable.Kinds.Catalog.Find(kind) is { Volumes: null }
            ? throw new CliException(ExitCode.Usage, $"--erasure needs --kind {Kinds}. Nothing was changed.")
            : code;
    }

    private static int Number(string text) =>
        int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int number) ? number : 0;
}
