using System.Net;
using Microsoft.AspNetCore.Mvc;
using Quorate.Workflows;
using Shop.Common;

namespace Shop.Orders;

/// <summary>Calls other services from the steps of a saga, with the step's key as the idempotency key.</summary>
internal sealed class StepCalls(IHttpClientFactory clients)
{
    /// <summary>Returns the response body. A refusal aborts the saga, and any other failure retries the step.</summary>
    public async Task<string> SendAsync(StepContext step, HttpMethod method, string url, object? body = null)
    {
        using var request = new HttpRequestMessage(method, url);
        request.Headers.Add(ServiceCalls.IdempotencyKey, step.Key);
        request.Content = body is null ? null : JsonContent.Create(body, options: Json.Options);

        using HttpClient client = clients.CreateClient(ServiceCalls.Client);
        using HttpResponseMessage response = await client.SendAsync(request, step.Stop);
        string text = await response.Content.ReadAsStringAsync(step.Stop);
        if (response.StatusCode is HttpStatusCode.NotFound or HttpStatusCode.UnprocessableEntity
            && response.Content.Headers.ContentType?.MediaType == "application/problem+json"
            && Json.Read<ProblemDetails>(text).Detail is { } reason)
        {
            throw new RunAbortedException(reason);
        }

        response.EnsureSuccessStatusCode();
        return text;
    }
}
