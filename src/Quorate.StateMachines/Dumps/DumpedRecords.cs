using Quorate.Core;

namespace Quorate.StateMachines;

/// <summary>
/// The records of a view as a backup reads them: without filling the store's cache, and with errors that name the
/// damaged data.
/// </summary>
public sealed class DumpedRecords : IDumpRecords
{
    private readonly ScanView _view;
    private readonly DumpContent _content;
    private readonly DumpSalvage? _salvage;
    private readonly IDumpRecords _rows;
    private byte[]? _standIn;

    /// <summary>Opens the records within [lower, upper). A salvage says what to pass over.</summary>
    public DumpedRecords(
        IReadView view, DumpHeader header, DumpContent content, ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper,
        DumpSalvage? salvage = null)
    {
        _view = new ScanView(view, salvage is null ? null : salvage.NoteBlock);
        (_content, _salvage) = (content, salvage);
        _rows = content.Records(_view, header, lower, upper);
    }

    /// <inheritdoc/>
    public ReadOnlySpan<byte> Key => _rows.Key;

    /// <inheritdoc/>
    public ReadOnlySpan<byte> Value
    {
        get
        {
            try { return _standIn is null ? _rows.Value : _standIn; }
            catch (CorruptFileException damage) { throw Named(damage, Title); }
        }
    }

    /// <inheritdoc/>
    public ValueHead Head => _rows.Head;

    /// <inheritdoc/>
    public ulong ValueHash
    {
        get
        {
            try { return _rows.ValueHash; }
            catch (CorruptFileException damage) { throw Named(damage, Title); }
        }
    }

    /// <inheritdoc/>
    public long DependentRows => _rows.DependentRows;

    private string Title => DumpSalvage.Describe(_view, _content, Key).Title;

    /// <inheritdoc/>
    public bool MoveNext()
    {
        try
        {
            while (_rows.MoveNext())
            {
                if (_salvage is null || !_salvage.Replaces(Key, out _standIn) || _standIn is not null) { return true; }
            }

            return false;
        }
        catch (CorruptFileException damage)
        {
            throw Named(damage, "a block of rows");
        }
    }

    /// <inheritdoc/>
    public void Dispose() => _rows.Dispose();

    private static CorruptFileException Named(CorruptFileException damage, string title) =>
        new(damage.FilePath, damage.Offset, damage.Defect) { LostData = title };
}
