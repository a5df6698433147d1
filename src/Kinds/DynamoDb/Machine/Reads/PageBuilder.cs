using System.Collections.Immutable;
using Quorate.DynamoDb.Machine.Items;
using Quorate.DynamoDb.Machine.Tables;
using Quorate.DynamoDb.Machine.Values;

namespace Quorate.DynamoDb.Machine.Reads;

/// <summary>Applies the limits, the filter and the projection of a page to items that come in order.</summary>
/// <param name="table">The table.</param>
/// <param name="read">The Query or Scan.</param>
public sealed class PageBuilder(TableDefinition table, PageRead read)
{
    private readonly ImmutableArray<Item?>.Builder _items = ImmutableArray.CreateBuilder<Item?>();
    private Item? _last;
    private int _count;
    private int _scanned;
    private long _bytes;

    /// <summary>True if no further item may be added.</summary>
    public bool IsFull => _last is not null && (_scanned >= read.Limit || _bytes >= read.MaxBytes);

    /// <summary>Adds the next item.</summary>
    /// <param name="item">The item, as the table or index has it.</param>
    /// <param name="fetched">The whole item, if a local index lacks attributes that the read needs.</param>
    public void Add(Item item, Item? fetched = null)
    {
        Item whole = fetched ?? item;
        _last = item;
        _scanned++;
        _bytes += whole.Size;
        if (read.Filter?.Holds(whole) == false) { return; }
        _count++;
        if (!read.CountsOnly) { _items.Add(read.Projection?.Apply(whole) ?? (read.SelectsAll ? whole : item)); }
    }

    /// <summary>Returns the page. As in DynamoDB, a full page has a last key even if no item follows.</summary>
    public ReadResult ToResult() => new(ReplyStatus.Ok)
    {
        Items = _items.ToImmutable(),
        Count = _count,
        Scanned = _scanned,
        Bytes = _bytes,
        LastKey = IsFull ? table.KeyOf(_last!, table.FindIndex(read.IndexId)) : null,
    };
}
