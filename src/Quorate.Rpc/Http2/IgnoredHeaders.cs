namespace Quorate.Rpc.Http2;

/// <summary>Discards headers that are decoded only to keep the HPACK table current.</summary>
internal sealed class IgnoredHeaders : IHeaderSink
{
    public static readonly IgnoredHeaders Instance = new();

    public void Take(HeaderName name, string value)
    {
    }

    public void TakeOther(ReadOnlySpan<byte> name, ReadOnlySpan<byte> value)
    {
    }
}
