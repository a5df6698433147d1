using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Storage.Engine;

/// <summary>
/// A forward cursor that skips the damaged blocks of a sorted run. It reports the last key of each such block, and
/// continues at the next possible key, which is that key followed by a zero byte.
/// </summary>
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
