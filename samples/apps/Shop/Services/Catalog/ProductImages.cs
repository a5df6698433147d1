using System.Net;
using Amazon.S3;
using Amazon.S3.Model;
using Shop.Common;

namespace Shop.Catalog;

/// <summary>Stores one image for each product in an S3 bucket.</summary>
internal sealed class ProductImages(IAmazonS3 s3)
{
    private const string Bucket = "catalog-images";

    public async Task CreateBucketAsync()
    {
        try
        {
            await s3.PutBucketAsync(Bucket);
        }
        catch (BucketAlreadyOwnedByYouException)
        {
            // Another instance has created it.
        }
    }

    public Task PutAsync(string product, Stream image, string contentType) =>
        s3.PutObjectAsync(new() { BucketName = Bucket, Key = product, InputStream = image, ContentType = contentType });

    public async Task<IResult> GetAsync(string product)
    {
        try
        {
            GetObjectResponse image = await s3.GetObjectAsync(Bucket, product);
            return Results.Stream(image.ResponseStream, image.Headers.ContentType, entityTag: new(image.ETag));
        }
        catch (AmazonS3Exception e) when (e.StatusCode == HttpStatusCode.NotFound)
        {
            return Problems.NotFound("The product has no image.");
        }
    }
}
