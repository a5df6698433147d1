using System.Text;
using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>A function of a library.</summary>
/// <param name="Name">Its name, unique among all libraries.</param>
/// <param name="Flags">What it says of itself.</param>
/// <param name="Description">For people; empty if there is none.</param>
internal sealed record LibraryFunction(string Name, ScriptFlags Flags, string? Description);

/// <summary>
/// Libraries of functions. The row <c>03 'f' | library</c> has the code. The row <c>03 'g' | function, in lower
/// case</c> has the library's name and, from feature level 27 on, a space and the hash of its code.
/// </summary>
internal static class FunctionBook
{
    private const byte LibraryKind = (byte)'f';
    private const byte FunctionKind = (byte)'g';

    /// <summary>The code of a library; null if there is none of that name.</summary>
    public static byte[]? Find(Dataset data, string library) =>
        data.Store.TryGet(Row(LibraryKind, library), out ReadOnlySpan<byte> code) ? code.ToArray() : null;

    /// <summary>Returns the library that has a function, or null.</summary>
    /// <param name="data">Has the libraries.</param>
    /// <param name="function">The function's name, in any case.</param>
    /// <param name="hash">The hash of the library's code; null if an older release has loaded it.</param>
    public static string? LibraryOf(Dataset data, string function, out string? hash)
    {
        hash = null;
        byte[] row = Row(FunctionKind, function.ToLowerInvariant());
        if (!data.Store.TryGet(row, out ReadOnlySpan<byte> value)) { return null; }
        ReadOnlySpan<byte> name = NameIn(value);
        if (name.Length < value.Length) { hash = Encoding.ASCII.GetString(value[(name.Length + 1)..]); }
        return Encoding.Latin1.GetString(name);
    }

    /// <summary>True for the row of a function that has its library's hash.</summary>
    public static bool NamesHash(ReadOnlySpan<byte> row, ReadOnlySpan<byte> value) =>
        row is [0x03, FunctionKind, ..] && value.Contains((byte)' ');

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
        byte[] value = Encoding.Latin1.GetBytes(
            data.Level >= FeatureLevel.FunctionState ? $"{library} {ScriptBook.HashOf(code)}" : library);
        foreach (LibraryFunction function in functions)
        {
            data.Writer.Put(Row(FunctionKind, function.Name.ToLowerInvariant()), value);
        }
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
                if (NameIn(cursor.Value).SequenceEqual(name)) { rows.Add(cursor.Key.ToArray()); }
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

    private static ReadOnlySpan<byte> NameIn(ReadOnlySpan<byte> value) =>
        value.IndexOf((byte)' ') is >= 0 and int end ? value[..end] : value;

    private static byte[] Row(byte kind, string name) => [0x03, kind, .. Encoding.Latin1.GetBytes(name)];
}
