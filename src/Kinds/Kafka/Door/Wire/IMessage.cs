namespace Quorate.Kafka.Door.Wire;

/// <summary>A request, a response, or a structure within one.</summary>
internal interface IMessage
{
    /// <summary>
    /// Names the fields in their order on the wire, each with its versions. This one description both reads and writes
    /// the message. A field that a version lacks keeps its initial value.
    /// </summary>
    void Describe(Fields fields);
}

/// <summary>A structure that has tagged fields (KIP-482). Tags that no description names are skipped.</summary>
internal interface ITaggedMessage : IMessage
{
    /// <summary>Names the tagged fields, in ascending order of their tags.</summary>
    void DescribeTags(TaggedFields tags);
}

/// <summary>A request. Its type tells a client which response to expect.</summary>
internal interface IRequest<TResponse> : IMessage
    where TResponse : class, IMessage, new()
{
    /// <summary>The API key.</summary>
    short ApiKey { get; }
}
