using System.Diagnostics;
using System.Globalization;
using Quorate.Core;
using Quorate.Node.Encryption;
using Quorate.Node.Files;
using Quorate.Replication;

namespace Quorate.Doctor;

/// <summary>The data directory and the disk below it.</summary>
internal static class DiskChecks
{
    private const int Syncs = 100;
    private const int BlockBytes = 4096; // A write of the log is padded to it.

    // Below it a node refuses writes (NodeRuntimeOptions.ReserveBytes), or below a tenth of a small disk.
    private const long Reserve = 256L << 20;

    /// <summary>The directory's state, and the disk's.</summary>
    /// <param name="path">The data directory; need not exist.</param>
    /// <param name="verifyTime">How long to read tables. Default: <see cref="DamageChecks.DefaultTime"/>.</param>
    /// <param name="masters">The master keys of an encrypted directory.</param>
    public static IEnumerable<Finding> All(string path, TimeSpan? verifyTime = null, MasterKeys? masters = null)
    {
        string root = Path.GetFullPath(path);
        if (RealFileSystem.CheckDataDirectory(root) is { } objection)
        {
            yield return Finding.Problem(
                "data-directory", $"{root} cannot be written: {objection.Message}",
                "the server stores all acknowledged writes there",
                "choose another directory with --data-dir, or change its owner or permissions");
            yield break;
        }

        foreach (Finding finding in State(root, verifyTime ?? DamageChecks.DefaultTime, masters))
        {
            yield return finding;
        }

        string existing = Existing(root);
        DiskSpace? space = Measure(() => new RealFileSystem(existing).GetDiskSpace());
        if (space is { } room) { yield return Room(existing, room); }
        if (space is { TotalInodes: > 0 } limited) { yield return Inodes(existing, limited); }
        TimeSpan[]? times = Measure(() => TimeSyncs(existing));
        yield return times is null
            ? Finding.Problem(
                "fsync", $"a file in {existing} cannot be written and flushed to disk",
                "no write could be acknowledged", "check the disk with dmesg, mount and df")
            : Sync(times);
    }

    /// <summary>Judges times of a small write and its sync, sorted.</summary>
    public static Finding Sync(TimeSpan[] times)
    {
        (TimeSpan half, TimeSpan most) = (times[times.Length / 2], times[times.Length * 99 / 100]);
        string what = string.Create(
            CultureInfo.InvariantCulture,
            $"write and fsync latency: p50 {half.TotalMilliseconds:0.00} ms, p99 {most.TotalMilliseconds:0.00} ms");
        const string Why = "each write waits for an fsync on a quorum, and a leader that stalls too long is considered "
            + "failed";

        // etcd's guide wants 99 of 100 below 10 ms; a tenth of a second is a heartbeat.
        return most.TotalMilliseconds switch
        {
            > 100 => Finding.Problem("fsync", what, Why, "use a local SSD, keep other writers off it, or raise --heartbeat-interval and --election-timeout"),
            > 10 => Finding.Warning("fsync", what, Why, "use a local SSD, and keep other writers off it"),
            _ => Finding.Ok("fsync", what),
        };
    }

    /// <summary>Judges the room on a disk.</summary>
    public static Finding Room(string path, DiskSpace space)
    {
        long reserve = Math.Min(Reserve, space.TotalBytes / 10);
        string what = $"{space.FreeBytes >> 20} MiB of {space.TotalBytes >> 20} MiB are free on the disk of {path}";
        return space.FreeBytes < reserve
            ? Finding.Problem(
                "disk-space", what, $"below {reserve >> 20} MiB the server rejects writes",
                "free some space, or move the data directory to a larger disk")
            : space.FreeBytes < 8 * reserve
                ? Finding.Warning(
                    "disk-space", what,
                    $"below {reserve >> 20} MiB the server rejects writes; compaction needs temporary space",
                    "free some space")
                : Finding.Ok("disk-space", what);
    }

    /// <summary>Judges the inodes of a disk that has a limit of them.</summary>
    public static Finding Inodes(string path, DiskSpace space)
    {
        string what = $"{space.FreeInodes} of {space.TotalInodes} inodes are free on the disk of {path}";
        string why = $"below {space.ReservedInodes} the server rejects writes; each large S3 object needs an inode";
        const string Next = "delete files, or move the data directory to a file system with more inodes";
        return space.FreeInodes < space.ReservedInodes ? Finding.Problem("disk-inodes", what, why, Next)
            : space.FreeInodes < 2 * space.ReservedInodes ? Finding.Warning("disk-inodes", what, why, Next)
            : Finding.Ok("disk-inodes", what);
    }

    private static List<Finding> State(string root, TimeSpan verifyTime, MasterKeys? masters)
    {
        const string Check = "data-directory";
        if (!Directory.Exists(root))
        {
            return [Finding.Ok(Check, $"{root} does not exist yet; the server creates it")];
        }

        string[] names = [.. Directory.EnumerateFileSystemEntries(root).Select(p => Path.GetFileName(p)!)];
        if (names.Length == 0) { return [Finding.Ok(Check, $"{root} is empty; the server creates a new store in it")]; }
        bool hasData = DirectoryAudit.HasData(new RealFileSystem(root));
        if (!hasData && !names.Contains(DataDirectoryLock.FileName))
        {
            Finding foreign = Directory.Exists(Path.Combine(root, "member"))
                ? Finding.Problem(
                    Check, $"{root} holds the files of an etcd member", "Quorate does not read etcd's data directory",
                    "choose an empty directory, and import the data with 'quorate migrate from-etcd' or 'quorate "
                    + "restore'")
                : Finding.Warning(
                    Check, $"{root} holds {names.Length} files that do not belong to a server",
                    "a server needs a directory of its own", "choose an empty directory");
            return [foreign];
        }

        try
        {
            using DataDirectoryLock? held = DataDirectoryLock.AcquireShared(root);
            var below = new EnumerationOptions { RecurseSubdirectories = true };
            long bytes = new DirectoryInfo(root).EnumerateFiles("*", below).Sum(static file => file.Length);
            return
            [
                Finding.Ok(Check, $"{root} holds {bytes >> 20} MiB of a stopped server"),
                .. hasData ? DamageChecks.All(root, verifyTime, masters) : [],
            ];
        }
        catch (DataDirectoryInUseException e)
        {
            // Its files change while they are read, so they would look damaged.
            return [Finding.Ok(Check, $"{e.Message}, which verifies the files itself; see 'quorate health'")];
        }
        catch (IOException e)
        {
            return [Finding.Problem(Check, e.Message, "the server does not start with it", "check its permissions")];
        }
    }

    // In a file of its own that has no name any more when the first byte is written: nothing stays, however this ends.
    private static TimeSpan[] TimeSyncs(string directory)
    {
        var files = new RealFileSystem(directory);
        string name = $"quorate-doctor-{Guid.NewGuid():n}";
        using IFile file = files.Open(name, OpenMode.Create);
        files.Delete(name);
        byte[] block = new byte[BlockBytes];
        var times = new TimeSpan[Syncs];
        for (int i = 0; i < times.Length; i++)
        {
            long start = Stopwatch.GetTimestamp();
            file.Write((long)i * BlockBytes, block);
            file.Sync();
            times[i] = Stopwatch.GetElapsedTime(start);
        }

        Array.Sort(times);
        return times;
    }

    private static string Existing(string path)
    {
        while (!Directory.Exists(path) && Path.GetDirectoryName(path) is { } above) { path = above; }
        return path;
    }

    private static T? Measure<T>(Func<T> measure)
    {
        try
        {
            return measure();
        }
        catch (DiskException)
        {
            return default;
        }
    }
}
