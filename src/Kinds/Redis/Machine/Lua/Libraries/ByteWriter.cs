namespace Quorate.Redis.Machine.Lua;

/// <summary>Collects the bytes of a new string. Each growth is counted for the script before it is made.</summary>
internal sealed class ByteWriter(LuaRuntime runtime)
{
    private byte[] _bytes = new byte[128];

    public int Length { get; private set; }

    public ReadOnlySpan<byte> Written => _bytes.AsSpan(0, Length);

    /// <summary>So many bytes to be filled in.</summary>
    public Span<byte> Take(int count)
    {
        if (count > _bytes.Length - Length)
        {
            long size = Math.Max(Length + (long)count, _bytes.Length * 2L);
            runtime.TakeString(size);
            _bytes = Core.ByteArrays.Grow(_bytes, (int)size);
        }

        Length += count;
        return _bytes.AsSpan(Length - count, count);
    }

    public void Write(byte value) => Take(1)[0] = value;

    public void Write(ReadOnlySpan<byte> bytes) => bytes.CopyTo(Take(bytes.Length));

    /// <summary>Writes a number as <c>%.Ng</c>.</summary>
    public void Write(double number, int precision)
    {
        int written = NumberText.Write(Take(NumberText.MaxBytes), number, precision);
        Length -= NumberText.MaxBytes - written;
    }

    /// <summary>The string.</summary>
    public LuaValue ToValue() => runtime.NewString(Written);
}
