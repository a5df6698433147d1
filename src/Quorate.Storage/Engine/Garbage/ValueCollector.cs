using System.Collections.Immutable;

namespace Quorate.Storage.Engine;

/// <summary>
/// Chooses the value files (blob files) for garbage collection. A file is deleted only when no table points into it,
/// and with random keys nearly every table points into every file. Collection therefore works in rounds. A round
/// chooses several files, and rewrites each table that points into them (a purge, <see cref="PurgeJob"/>), which copies
/// the live values to new files. A value is dead if no table points to it.
/// </summary>
internal sealed class ValueCollector(EngineOptions options)
{
    private const int RoundDivisor = 8; // A round normally copies up to an eighth of the live values.
    private const int SmallDivisor = 4; // A file below a quarter of FileBytes is merged with other files.
    private const int MaxCopiedFiles = 16; // One compaction may copy up to this many times FileBytes.

    // The last arguments for which Next found no work.
    private (TableSet Tables, int Divisor, bool IsShortOfSpace)? _lastWithoutWork;
    private ImmutableArray<ulong> _toErase = []; // Sorted numbers of the files that MarkForErasure has marked.

    /// <summary>The sorted numbers of the files of the current round.</summary>
    public ImmutableArray<ulong> RoundFiles { get; private set; } = [];

    /// <summary>
    /// The numbers of the files in which a job has found corruption. No values are copied out of them.
    /// </summary>
    public ImmutableSortedSet<ulong> CorruptFiles { get; private set; } = [];

    /// <summary>
    /// Returns the sorted numbers of the files whose values a compaction copies into new, larger files. This limits the
    /// total number of value files and the number that one table points into. Both numbers would otherwise grow with
    /// the store.
    /// </summary>
    public static ImmutableArray<ulong> FilesToCopy(
        Compaction compaction, EngineOptions options, ImmutableSortedSet<ulong> corruptFiles)
    {
        var uses = new SortedDictionary<ulong, ValueFileUsage>();
        foreach (ValueFileUsage use in compaction.Inputs.SelectMany(static table => table.Properties.Values))
        {
            if (corruptFiles.Contains(use.File)) { continue; }
            uses[use.File] = use with { Bytes = use.Bytes + uses.GetValueOrDefault(use.File).Bytes };
        }

        bool isScattered =
            uses.Count > options.MaxScatteredFiles && compaction.Inputs.Any(static table => table.HasLargeValues);
        long minShare = isScattered ? compaction.Bytes / options.MaxScatteredFiles : 0;
        var chosen = new List<ValueFileUsage>();
        long bytes = 0;
        foreach (ValueFileUsage use in uses.Values.OrderBy(static use => use.Bytes))
        {
            bool isSmall = use.Length < options.FileBytes / SmallDivisor || use.Bytes < minShare;
            if (!isSmall || bytes >= (long)MaxCopiedFiles * options.FileBytes) { continue; }
            chosen.Add(use);
            bytes += use.Bytes;
        }

        // A file is included only if the smaller files add up to half of its size, so that each value is copied only a
        // few times.
        for (; chosen.Count > 0 && 3 * chosen[^1].Bytes > 2 * bytes; chosen.RemoveAt(chosen.Count - 1))
        {
            bytes -= chosen[^1].Bytes;
        }

        return [.. chosen.Select(static use => use.File).Order()];
    }

    /// <summary>Returns the table to purge next, or null. A round starts when 1/divisor of all bytes is dead.</summary>
    public (TableFile Table, int Level)? Next(TableSet tables, int divisor, bool isShortOfSpace)
    {
        if (_lastWithoutWork == (tables, divisor, isShortOfSpace)) { return null; }
        if (!TablesReferencing(tables, RoundFiles).Any())
        {
            RoundFiles = ChooseRoundFiles(tables, divisor, isShortOfSpace);
        }

        _lastWithoutWork = RoundFiles.IsEmpty ? (tables, divisor, isShortOfSpace) : null;
        return RoundFiles.IsEmpty ? null : TablesReferencing(tables, RoundFiles).First();
    }

    /// <summary>Marks every file that has garbage now, however little, for <see cref="TryBeginErasure"/>.</summary>
    public void MarkForErasure(TableSet tables) =>
        _toErase = [.. tables.Values.FilesWithGarbage.Select(static entry => entry.File.Number)];

    /// <summary>Starts a round with some of the marked files. Returns false if no marked file is left.</summary>
    public bool TryBeginErasure(TableSet tables)
    {
        if (_toErase.IsEmpty) { return false; }
        var files = new List<ulong>();
        long budget = RoundBytes(tables);
        foreach ((ValueFile file, long live) in tables.Values.FilesWithGarbage)
        {
            if (budget <= 0 || CorruptFiles.Contains(file.Number) || _toErase.BinarySearch(file.Number) < 0)
            {
                continue;
            }

            files.Add(file.Number);
            budget -= live;
        }

        if (files.Count == 0) { _toErase = []; }
        (RoundFiles, _lastWithoutWork) = ([.. files], null);
        return files.Count > 0;
    }

    /// <summary>Ends the round, so that the next round can be smaller.</summary>
    public void AbandonRound() => RoundFiles = [];

    /// <summary>Excludes a damaged file from now on. Returns false if it was already excluded.</summary>
    public bool ExcludeCorruptFile(ulong file)
    {
        if (CorruptFiles.Contains(file)) { return false; }
        (CorruptFiles, RoundFiles, _lastWithoutWork) = (CorruptFiles.Add(file), [], null);
        return true;
    }

    /// <summary>Makes the corrupt files eligible again, because their damaged values may be dead by now.</summary>
    public void RetryCorruptFiles() => (CorruptFiles, _lastWithoutWork) = ([], null);

    private long RoundBytes(TableSet tables) => Math.Max(2L * options.FileBytes, tables.ValueBytes / RoundDivisor);

    // Chooses the files of a round. It doubles the size of the round until the freed bytes justify rewriting the
    // tables, which may hold many small rows. If disk space is low, it starts with a smaller round and stops at about
    // the normal size.
    private ImmutableArray<ulong> ChooseRoundFiles(TableSet tables, int divisor, bool isShortOfSpace)
    {
        long normalBytes = RoundBytes(tables);
        long maxLive = isShortOfSpace ? normalBytes : Math.Max(normalBytes, tables.ValueBytes);
        for (long live = isShortOfSpace ? options.FileBytes / 4 : normalBytes; live < 2 * maxLive; live *= 2)
        {
            (ImmutableArray<ulong> files, long dead) =
                tables.Values.PickFilesWithMostGarbage(divisor, options.MinGarbageBytes, live, CorruptFiles);
            if (TablesReferencing(tables, files).Sum(static entry => entry.Table.Bytes) / divisor <= dead)
            {
                return files;
            }
        }

        return [];
    }

    private static IEnumerable<(TableFile Table, int Level)> TablesReferencing(
        TableSet tables, ImmutableArray<ulong> files)
    {
        for (int level = TableSet.BottomLevel; level >= 0 && !files.IsEmpty; level--)
        {
            foreach (TableFile table in tables.Levels[level])
            {
                if (table.ReferencedValueFiles.Any(file => files.BinarySearch(file.Number) >= 0))
                {
                    yield return (table, level);
                }
            }
        }
    }
}
