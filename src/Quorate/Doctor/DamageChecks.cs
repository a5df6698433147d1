using System.Diagnostics;
using Quorate.Core;
using Quorate.Host;
using Quorate.Node.Encryption;
using Quorate.Node.Files;
using Quorate.Replication;

namespace Quorate.Doctor;

/// <summary>The files of a stopped server. The caller keeps servers out of the directory.</summary>
internal static class DamageChecks
{
    /// <summary>How long the command reads tables and chunks, unless the operator gives it more time.</summary>
    public static readonly TimeSpan DefaultTime = TimeSpan.FromSeconds(30);

    private const string Check = "data-files";
    private const int MaxFindings = 20;

    /// <summary>Reads the directory, and reports each damaged file.</summary>
    public static List<Finding> All(string root, TimeSpan time, MasterKeys? masters = null)
    {
        var files = new RealFileSystem(root);
        DataKeys? keys;
        try
        {
            keys = KeysFile.Check(files, masters);
        }
        catch (WrongDataDirectoryException e)
        {
            return [Finding.Problem(Check, e.Message, "the server does not start", "give the member's own settings")];
        }
        catch (CorruptFileException e)
        {
            return [Judge(new(e.Message, IsInStore: false), DirectoryCheck.HasMetPeers(root))];
        }

        long start = Stopwatch.GetTimestamp();
        bool IsOver() => Stopwatch.GetElapsedTime(start) >= time;
        var audit = new DirectoryAudit(keys?.WrapFileSystem(files) ?? files, IsOver);
        bool isComplete = audit.Run();
        bool hasPeers = DirectoryCheck.HasMetPeers(root);
        List<Finding> findings = [.. audit.Damage.Select(damage => Judge(damage, hasPeers))];
        if (isComplete && findings.Count == 0) { isComplete = CheckChunks(files, keys, audit, IsOver, findings); }
        if (findings.Count > MaxFindings)
        {
            string more = $"{findings.Count - MaxFindings} more files are damaged";
            findings.RemoveRange(MaxFindings, findings.Count - MaxFindings);
            findings.Add(Finding.Problem(Check, more, "the disk may be failing", "check the disk with dmesg"));
        }

        findings.AddRange(Records(files));
        if (!isComplete)
        {
            findings.Add(Finding.Warning(
                Check, $"not all tables and chunks were verified within {time.TotalSeconds:0} s",
                "the others may be damaged", "run the command again with a longer --verify-seconds"));
        }

        return findings.Count > 0
            ? findings
            : [Finding.Ok(Check, "the identity, the log, the manifests, the tables and the chunks are intact")];
    }

    // Returns false if the time was too short.
    private static bool CheckChunks(
        RealFileSystem files, DataKeys? keys, DirectoryAudit audit, Func<bool> isOver, List<Finding> findings)
    {
        try
        {
            foreach (string? damage in ChunkAudit.Run(files, keys, audit))
            {
                if (damage is not null)
                {
                    findings.Add(Finding.Problem(
                        Check, damage, "its object cannot be read unless other members can supply the chunk",
                        "check the disk and start the member; restore the object if no other member repairs the file"));
                }

                if (isOver()) { return false; }
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            findings.Add(Finding.Warning(
                Check, $"not all chunks were verified: {e.Message}", "the others may be damaged",
                "check the disk, and that the temporary directory (TMPDIR) is writable"));
        }

        return true;
    }

    private static Finding Judge(DirectoryDamage damage, bool hasPeers) => Finding.Problem(
        Check, damage.Message,
        !damage.IsInStore ? "the server does not start with it"
        : hasPeers ? "the member cannot serve this shard until it has copied it from another replica"
        : "the server does not start with it, or fails the requests that need this data",
        damage.IsInStore && hasPeers
            ? "check the disk and start the member; restore the keyspace from a backup if it has no other replica"
            : hasPeers ? "check the disk and the file's permissions; replace the member if the file is lost"
            : "check the disk and the file's permissions; restore a backup if the file is lost");

    // The server's own records, which decide whether it may run as this member.
    private static List<Finding> Records(RealFileSystem files)
    {
        List<Finding> findings = [];
        try
        {
            if (files.Exists(RunBook.FileName)) { ChecksummedTextFile.Read(files, RunBook.FileName); }
        }
        catch (IOException e)
        {
            findings.Add(Finding.Warning(
                Check, e.Message, "the directory then counts as an outdated copy", "start it while all others run"));
        }

        try
        {
            if (DirectoryCheck.RecordedObjection(files) is { } objection)
            {
                findings.Add(Finding.Problem(
                    Check, objection, "the server does not start with it", "follow the advice in this message"));
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The audit has reported it.
        }

        return findings;
    }
}
