using System.Globalization;
using Quorate.Core;

namespace Quorate.Replication;

/// <summary>The state of a standby member's replicas as a whole. The numbers are stored and sent.</summary>
internal enum StandbyState : byte
{
    /// <summary>It is no standby member.</summary>
    None = 0,

    /// <summary>A replica may have applied a step of a transaction whose earlier steps another one lacks.</summary>
    CatchingUp = 1,

    /// <summary>Each applied step of a transaction has its earlier steps applied too.</summary>
    Consistent = 2,

    /// <summary>A takeover has dropped the entries that were not applied. Later ones are of the new history.</summary>
    Sealed = 3,
}

/// <summary>The file "standby", which only a standby member has. It is read before the map is replayed.</summary>
/// <param name="State">The state.</param>
/// <param name="Generations">
/// Identifies the replicas' files. <see cref="StandbyState.Consistent"/> holds only while they are the same, so no
/// snapshot has to wait for this file.
/// </param>
internal readonly record struct StandbyFile(StandbyState State, ulong Generations = 0)
{
    private const string FileName = "standby";
    private const string Format = "quorate-standby 1";

    /// <summary>In a region that spreads its shards, identifies the files of each replica that was verified.</summary>
    public string Verified { get => field ?? ""; init => field = value.Length == 0 ? null : value; }

    /// <summary>Reads the file. If it is damaged, the member verifies its replicas again.</summary>
    public static StandbyFile Read(IFileSystem files)
    {
        if (!files.Exists(FileName)) { return default; }
        try
        {
            return CheckedText.Read(files, FileName) is [Format, var state, var generations, .. var rest]
                ? new(
                    (StandbyState)byte.Parse(state, CultureInfo.InvariantCulture),
                    ulong.Parse(generations, CultureInfo.InvariantCulture))
                { Verified = string.Concat(rest) }
                : throw new WrongDataDirectoryException($"the file '{FileName}' is not of the format '{Format}'");
        }
        catch (CorruptFileException)
        {
            return new(StandbyState.CatchingUp);
        }
    }

    /// <summary>Replaces or deletes the file. That is durable when this returns.</summary>
    /// <exception cref="DiskException">The disk refused.</exception>
    public void Write(IFileSystem files)
    {
        if (State != StandbyState.None)
        {
            string[] rest = Verified.Length == 0 ? [] : [Verified];
            CheckedText.Write(files, FileName, [Format, Text((ulong)State), Text(Generations), .. rest]);
            return;
        }

        if (files.Exists(FileName)) { files.Delete(FileName); }
        files.SyncDirectory("");
    }

    private static string Text(ulong number) => number.ToString(CultureInfo.InvariantCulture);
}
