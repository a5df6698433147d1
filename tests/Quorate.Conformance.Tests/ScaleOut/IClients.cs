namespace Quorate.Conformance.Tests.ScaleOut;

/// <summary>Clients of one kind, which work from the beginning on and write down what they ask and hear, for <c>quorate check</c>.</summary>
internal interface IClients : IDisposable
{
    /// <summary>Answers so far, of the history that has fewest; null if they keep none.</summary>
    int? Answers { get; }

    /// <summary>Lets what is under way end, and has a last look at all that must be there.</summary>
    Task FinishAsync();
}
