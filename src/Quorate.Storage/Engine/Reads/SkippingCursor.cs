using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Storage.Engine;

/// <summary>A forward cursor that skips the damaged blocks of a level, and reports the last key of each.</summary>
internal sealed class SkippingCursor(
    ImmutableArray<TableFile> tables, BlockUse use, KeyRanges deleted, Action<byte[]> skipped)
    : LevelCursor(tables, use, deleted)
{
    public override void SeekFirst() => Move(base.SeekFirst);

    public override void Seek(ReadOnlySpan<byte> key)
    {
        byte[] copy = key.ToArray();
        Move(() => base.Seek(copy));
    }

    public override void Next() => Move(base.Next);

    private void Move(Action move)
    {
        while (true)
        {
            try
            {
                move();
                return;
            }
            catch (CorruptFileException) when (TakeDamagedEnd() is { } last)
            {
                skipped(last);
                move = () => base.Seek([.. last, 0]);
            }
        }
    }
}
