using System.Text;
using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>A function of a library.</summary>
/// <param name="Name">Its name, unique among all libraries.</param>
/// <param name="Flags">What it says of itself.</param>
/// <param name="Description">For people; empty if there is none.</param>
internal sealed record LibraryFunction(string Name, ScriptFlags Flags, string? Description);

/// <summary>Libraries of functions. Rows: <c>03 'f' | library</c>: its code; <c>03 'g' | function, in lower case</c>: the library that has it.</summary>
internal static class FunctionBook
{
    private const byte LibraryKind = (byte)'f';
    private const byte FunctionKind = (byte)'g';

    /// <summary>The code of a library; null if there is none of that name.</summary>
    public static byte[]? Find(Dataset data, string library) => Read(data, LibraryKind, library);

    /// <summary>The library that has a function; null if none does.</summary>
    public static string? LibraryOf(Dataset data, string function) => Read(data, FunctionKind, function.ToLowerInvariant()) is { } name ? Encoding.Latin1.GetString(name) : null;

    /// <summary>All libraries, in order of name.</summary>
    public static List<(string Name, byte[] Code)> All(Dataset data)
    {
        var all = new List<(string, byte[])>();
        using ICursor cursor = data.Store.OpenCursor([0x03, LibraryKind], [0x03, LibraryKind + 1]);
        for (bool isValid = cursor.SeekFirst(); isValid; isValid = cursor.Next()) { all.Add((Encoding.Latin1.GetString(cursor.Key[2..]), cursor.Value.ToArray())); }
        return all;
    }

    /// <summary>Adds a library.</summary>
    public static void Add(Dataset data, string library, ReadOnlySpan<byte> code, IEnumerable<LibraryFunction> functions)
    {
        data.Writer.Put(Row(LibraryKind, library), code);
        foreach (LibraryFunction function in functions) { data.Writer.Put(Row(FunctionKind, function.Name.ToLowerInvariant()), Encoding.Latin1.GetBytes(library)); }
    }

    /// <summary>Removes a library with its functions.</summary>
    public static void Remove(Dataset data, string library)
    {
        var rows = new List<byte[]> { Row(LibraryKind, library) };
        byte[] name = Encoding.Latin1.GetBytes(library);
        using (ICursor cursor = data.Store.OpenCursor([0x03, FunctionKind], [0x03, FunctionKind + 1]))
        {
            for (bool isValid = cursor.SeekFirst(); isValid; isValid = cursor.Next())
            {
                if (cursor.Value.SequenceEqual(name)) { rows.Add(cursor.Key.ToArray()); }
            }
        }

        foreach (byte[] row in rows) { data.Writer.Delete(row); }
    }

    /// <summary>Removes all.</summary>
    public static void Clear(Dataset data) => data.Writer.DeleteRange([0x03, LibraryKind], [0x03, FunctionKind + 1]);

    /// <summary>The rows of all.</summary>
    public static IEnumerable<(byte[] Key, byte[] Value)> Rows(IStoreReader store)
    {
        using ICursor cursor = store.OpenCursor([0x03, LibraryKind], [0x03, FunctionKind + 1]);
        for (bool isValid = cursor.SeekFirst(); isValid; isValid = cursor.Next()) { yield return (cursor.Key.ToArray(), cursor.Value.ToArray()); }
    }

    private static byte[]? Read(Dataset data, byte kind, string name) => data.Store.TryGet(Row(kind, name), out ReadOnlySpan<byte> value) ? value.ToArray() : null;

    private static byte[] Row(byte kind, string name) => [0x03, kind, .. Encoding.Latin1.GetBytes(name)];
}
