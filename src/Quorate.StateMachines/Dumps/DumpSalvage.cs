using Quorate.Core;

namespace Quorate.StateMachines;

/// <summary>Finds the damaged rows of a view, so that a <see cref="DumpWriter"/> can write all the others.</summary>
public sealed class DumpSalvage
{
    private const int MaxListed = 1000;

    private static readonly Comparer<byte[]> ByBytes =
        Comparer<byte[]>.Create(static (a, b) => a.AsSpan().SequenceCompareTo(b));

    private readonly SortedDictionary<byte[], byte[]?> _standIns = new(ByBytes); // Null leaves a row out.
    private readonly SortedSet<byte[]> _blocks = new(ByBytes); // The last keys of damaged blocks.
    private readonly List<string> _losses = [];
    private readonly DumpContent _content;
    private readonly ScanView _view;

    private DumpSalvage(IReadView view, DumpContent content) => (_content, _view) = (content, new(view, NoteBlock));

    /// <summary>The advice that ends an error about damaged data.</summary>
    public static string Advice(string command) => $"'quorate {command} --skip-damaged' saves all other data";

    /// <summary>Reads all rows of a full dump once.</summary>
    /// <param name="view">The shard.</param>
    /// <param name="header">The dump's header.</param>
    /// <param name="content">The kind's rows.</param>
    /// <param name="isIntact">Checks the chunks that rows refer to. Default: null, they are not checked.</param>
    public static DumpSalvage Of(
        IReadView view, DumpHeader header, DumpContent content, Func<ExternalChunk, bool>? isIntact = null)
    {
        var salvage = new DumpSalvage(view, content);
        using IDumpRecords rows = content.Records(salvage._view, header);
        while (rows.MoveNext())
        {
            bool isLost;
            try
            {
                ReadOnlySpan<byte> value = rows.Value;
                isLost = isIntact is not null && content.Chunks is { } layout && layout.MayHaveChunks(rows.Key)
                    && !layout.ChunksOf(rows.Key, value).All(isIntact);
            }
            catch (CorruptFileException) { isLost = true; }

            if (isLost) { salvage.NoteRow(rows.Key.ToArray()); }
        }

        if (salvage._losses.Count + salvage._blocks.Count > 0) { salvage.Recount(); }
        return salvage;
    }

    /// <summary>Names what the dump lacks. Call it after the dump is written, while the view is open.</summary>
    public IReadOnlyList<string> ListLosses()
    {
        byte[][] blocks = [.. _blocks];
        string[] listed =
        [
            .. _losses.Concat(blocks.Select(last =>
                    $"a block of rows up to {Describe(_view, _content, last).Title}, which may be missing or older"))
                .Take(MaxListed),
        ];
        int more = _losses.Count + blocks.Length - listed.Length;
        return more == 0 ? listed : [.. listed, $"{more} more rows or blocks"];
    }

    /// <summary>Asks a kind about a row, and accepts that the answer needs damaged data too.</summary>
    internal static LostRow Describe(IStoreReader view, DumpContent content, ReadOnlySpan<byte> row)
    {
        try { return content.DescribeLoss(view, row.ToArray()) ?? LostRow.Internal(row); }
        catch (CorruptFileException) { return LostRow.Internal(row); }
    }

    internal void NoteBlock(byte[] last) => _blocks.Add(last);

    /// <summary>True if the dump cannot have the row as it is. Without a stand-in, it is left out.</summary>
    internal bool Replaces(ReadOnlySpan<byte> row, out byte[]? standIn)
    {
        standIn = null;
        return _standIns.Count > 0 && _standIns.TryGetValue(row.ToArray(), out standIn);
    }

    private void Recount()
    {
        foreach ((byte[] row, byte[] value) in _content.Recount(_view, _standIns.ContainsKey).ToList())
        {
            _standIns[row] = value;
        }
    }

    private void NoteRow(byte[] row)
    {
        LostRow loss = Describe(_view, _content, row);
        _standIns[row] = loss.StandIn;
        foreach (byte[] dependent in loss.Dependents) { _standIns[dependent] = null; }
        if (_losses is not [.., var last] || last != loss.Title) { _losses.Add(loss.Title); }
    }
}
