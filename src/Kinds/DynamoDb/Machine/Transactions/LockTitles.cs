using System.Text;
using Quorate.Core;
using Quorate.DynamoDb.Machine.Tables;
using Quorate.DynamoDb.Machine.Values;

namespace Quorate.DynamoDb.Machine.Transactions;

/// <summary>Names the locks of items for people.</summary>
internal static class LockTitles
{
    /// <summary>Returns the table and the key of an item's row in UTF-8. The row may be cut.</summary>
    public static byte[] Of(IStoreReader store, byte[] row)
    {
        if (TableQueries.Find(store, TableRows.OwnerOf(row)) is not { } table)
        {
            return "an item of a deleted table"u8.ToArray();
        }

        var title = new StringBuilder($"table {table.Name}");
        var keys = new ByteReader(row.AsSpan(TableRows.HashedPrefixBytes));
        foreach (KeyElement element in table.Key.Elements)
        {
            string value = element.Type switch
            {
                AttributeType.N => Number.Read(ref keys).ToString(),
                AttributeType.S => Encoding.UTF8.GetString(ReadBytes(ref keys)),
                _ => $"0x{Convert.ToHexStringLower(ReadBytes(ref keys))}",
            };
            if (keys.Failed) { break; }
            title.Append(", ").Append(element.Name).Append(" = ").Append(value);
            if (keys.Remaining == 0) { break; }
        }

        return Encoding.UTF8.GetBytes(title.ToString());
    }

    // Reverses KeyEncoding: a zero byte is followed by FF inside a value, and by 01 at its end.
    private static byte[] ReadBytes(ref ByteReader keys)
    {
        var value = new List<byte>();
        while (keys.Remaining > 0)
        {
            byte next = keys.U8();
            if (next == 0 && (keys.Remaining == 0 || keys.U8() != byte.MaxValue)) { break; }
            value.Add(next);
        }

        return [.. value];
    }
}
