using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Storage.Engine;

/// <summary>
/// A forward cursor that skips the damaged blocks of a sorted run. The cursor reports the last key of each damaged
/// block, and continues at the next possible key, which is the reported key followed by a zero byte.
/// </summary>
internal sealed class DamageSkippingCursor(
    ImmutableArray<TableFile> tables, BlockUse use, KeyRanges rangeTombstones, Action<byte[]> onBlockSkipped)
    : LevelCursor(tables, use, rangeTombstones)
{
    public override void SeekFirst() => MoveSkippingDamage(base.SeekFirst);

    public override void Seek(ReadOnlySpan<byte> key)
    {
        byte[] copy = key.ToArray();
        MoveSkippingDamage(() => base.Seek(copy));
    }

    public override void Next() => MoveSkippingDamage(base.Next);

    private void MoveSkippingDamage(Action move)
    {
        while (true)
        {
            try
            {
                move();
                return;
            }
            catch (CorruptFileException) when (TakeDamagedBlockLastKey() is { } lastKey)
            {
                onBlockSkipped(lastKey);
                move = () => base.Seek([.. lastKey, 0]);
            }
        }
    }
}
