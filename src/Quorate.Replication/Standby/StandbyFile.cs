using System.Globalization;
using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// The state of a standby member, which holds non-voting replicas for disaster recovery. The numeric values are
/// persisted and sent between members.
/// </summary>
internal enum StandbyState : byte
{
    /// <summary>The member is not a standby member.</summary>
    None = 0,

    /// <summary>
    /// A replica may have applied a transaction step before another shard has applied the steps that it depends on.
    /// </summary>
    CatchingUp = 1,

    /// <summary>For each applied transaction step, the steps that it depends on are applied too.</summary>
    Consistent = 2,

    /// <summary>
    /// A takeover has dropped the unapplied entries. All later entries were written after the takeover.
    /// </summary>
    Sealed = 3,
}

/// <summary>The file "standby", which only a standby member has. It is read before the map is replayed.</summary>
/// <param name="State">The state.</param>
/// <param name="Generations">
/// A hash of the replicas' engine generations, which changes when a replica installs a snapshot.
/// <see cref="StandbyState.Consistent"/> holds only while the hash matches, so a snapshot can be installed without
/// first rewriting this file.
/// </param>
internal readonly record struct StandbyFile(StandbyState State, ulong Generations = 0)
{
    private const string FileName = "standby";
    private const string Format = "quorate-standby 1";

    /// <summary>
    /// The generation hashes of the replicas that are known to be consistent with the other shards, separated by
    /// spaces. This property is used only if the region distributes shards among its members.
    /// </summary>
    public string Verified { get => field ?? ""; init => field = value.Length == 0 ? null : value; }

    /// <summary>Reads the file. If the file is corrupt, the member verifies its replicas again.</summary>
    public static StandbyFile Read(IFileSystem files)
    {
        if (!files.Exists(FileName)) { return default; }
        try
        {
            return ChecksummedTextFile.Read(files, FileName) is [Format, var state, var generations, .. var rest]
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

    /// <summary>Replaces or deletes the file. The change is durable when this returns.</summary>
    /// <exception cref="DiskException">A disk operation failed.</exception>
    public void Write(IFileSystem files)
    {
        if (State != StandbyState.None)
        {
            string[] rest = Verified.Length == 0 ? [] : [Verified];
            ChecksummedTextFile.Write(files, FileName, [Format, Text((ulong)State), Text(Generations), .. rest]);
            return;
        }

        if (files.Exists(FileName)) { files.Delete(FileName); }
        files.SyncDirectory("");
    }

    private static string Text(ulong number) => number.ToString(CultureInfo.InvariantCulture);
}
